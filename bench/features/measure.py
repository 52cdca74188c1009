"""What single features cost, each beside a yardstick in the same round."""
import os
import resource

from bench import options, table
from bench.features import clients, events, locks, pairs, services

PARTS = {part.__name__: part for part in (
    events.watchers, events.events, services.tls, services.json, services.portal, services.sqlite,
    services.simulate, services.layouts, locks.locks, clients.clients)}


def main() -> None:
    parser = options.parser("features", __doc__)
    parser.add_argument("--parts", type=options.one_of(list(PARTS)), default=list(PARTS),
                        help=f"what to measure (default {','.join(PARTS)})")
    parser.add_argument("--rounds", type=options.at_least_one, default=7, help="rounds (default 7)")
    chosen = options.parse(parser)
    most = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (most, most))
    setting = pairs.Setting(chosen.binaries, 1 if chosen.quick else chosen.rounds, chosen.quick)
    rows = [row.cells() for part in chosen.parts for row in PARTS[part](setting)]
    table.show(f"Features beside their yardsticks; medians of {setting.rounds} rounds",
               pairs.HEADINGS, rows)
    table.save(os.path.join(chosen.out, "features.csv"), pairs.HEADINGS, rows)
