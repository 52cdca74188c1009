"""Compares docs/reference/log-events.md with the sources: the same events, with the same levels and
fields. Needs no build."""

import collections
import pathlib
import re
import unittest

ROOT = pathlib.Path(__file__).resolve().parents[2]
PAGE = (ROOT / "docs/reference/log-events.md").read_text("utf-8")
FOLDERS = ("runtime", "net", "raft", "apps/cli")
LOGGER = ("runtime/log.h", "runtime/run/log.cc")  # they define the functions
RAFT_LOGGER = "raft/node/core.cc"
RAFT_EVENTS = "raft/report/events.cc"

LITERAL = r'R"\((?s:.*?)\)"|"(?:[^"\\\n]|\\.)*"'
LITERALS = rf"(?:(?:{LITERAL})\s*)+"
CALL = re.compile(rf"\b(?:log_(trace|debug|info|warn|error)\(|write_log\((?=level|LogLevel::))"
                  rf"\s*({LITERALS}|\w*)")

# NodeCore::record() raises the level of some Raft events. For each enumerator or function that it
# tests: the event, its level then, and whether it always has that level.
RAISED = {"objection_raised": ("objection_raised", "warning", True),
          "too_old": ("ignored_message", "warning", False),
          "slow_disk": ("began_transfer", "warning", False),
          "slow_apply": ("began_transfer", "warning", False),
          "packet_loss": ("began_transfer", "warning", False),
          "full_disk": ("began_transfer", "warning", False),
          "results_differ": ("results_differ", "error", True),
          "states_differ": ("states_differ", "error", True),
          "unreadable": ("stepped_down", "error", False),
          "breaks_raft": ("ignored_message", "error", False)}


def read(path):
    """Returns a source file without its comments."""
    return re.sub(rf"({LITERAL}|'\\?.')|//.*", lambda match: match[1] or "",
                  (ROOT / path).read_text("utf-8"))


def sources():
    paths = [path.relative_to(ROOT).as_posix() for folder in FOLDERS
             for ending in ("*.h", "*.cc") for path in (ROOT / folder).rglob(ending)]
    return {path: read(path) for path in sorted(paths) if path not in LOGGER}


def text_of(literals):
    """Joins adjacent string literals, as the compiler does."""
    return "".join(each[3:-2] if each[0] == "R" else each[1:-1].replace('\\"', '"')
                   for each in re.findall(LITERAL, literals))


def parse(line):
    """Returns the event and the fields of a format string."""
    line = re.sub(r'"[^"]*"', "", line)
    named = re.search(r"\bevent=(\w+)", line)
    return named[1] if named else line.split()[0], set(re.findall(r"(\w+)=", line)) - {"event"}


def log_calls(source):
    """Yields (event, level, fields). Raises ValueError for a call that it cannot read."""
    for call in CALL.finditer(source):
        level, line = call.groups()
        if '"' not in line:
            constant = re.search(rf"\b{line} =\s*({LITERALS});", source) if level and line else None
            if constant is None:
                raise ValueError(f"cannot tell what `{call[0]}` logs")
            line = constant[1]
        event, fields = parse(text_of(line))
        yield event, "warning" if level == "warn" else level, fields


def body_of(function, path):
    return re.search(rf"^\w[^\n]* {re.escape(function)}.*?^}}", read(path), re.M | re.S)[0]


def names_of(enum):
    """Returns what the log calls each enumerator."""
    return dict(re.findall(rf'case {enum}::(\w+): return "(\w+)";', read(RAFT_EVENTS)))


def raft_events():
    """Yields (event, level, fields) for each EventKind."""
    fields = collections.defaultdict(set)
    formats = body_of("format(", RAFT_EVENTS) + body_of("add_facts_about_peers(", RAFT_EVENTS)
    for cases, code in re.findall(r"((?:case EventKind::\w+:\s*)+)(.*?)(?=case |default:)", formats,
                                  re.S):
        for kind in re.findall(r"::(\w+)", cases):
            fields[kind] |= set(re.findall(r'\.add\("(\w+)"', code))
    turning_points = re.findall(r"EventKind::(\w+)", body_of("is_turning_point(", RAFT_EVENTS))
    for kind, event in names_of("EventKind").items():
        raised = [(level, always) for name, level, always in RAISED.values() if name == event]
        for level, _ in raised:
            yield event, level, fields[kind]
        if not any(always for _, always in raised):
            yield event, "info" if kind in turning_points else "debug", fields[kind]


def all_calls():
    """Yields (event, level, fields) for each place that logs."""
    texts = sources()
    # HeldBytes logs under the name that its owner gives it.
    held = re.findall(r'string_view event = "(\w+)"', texts["net/core/held_bytes.h"])
    held += re.findall(r'\bsending_\([^;{]*?, "(\w+)"\)', "".join(texts.values()))
    for path, text in texts.items():
        if path == RAFT_LOGGER:
            text = text.replace("write_log(level,", "", 1)
            yield from raft_events()
        try:
            for event, level, fields in log_calls(text):
                for name in held if path == "net/core/held_bytes.cc" else [event]:
                    yield name, level, fields
        except ValueError as error:
            raise ValueError(f"{path}: {error}") from error
        # A thread without a loop writes its line itself.
        for line, level in re.findall(rf' text =\s*({LITERALS});[^;]*\.level = "(\w+)"', text):
            event, fields = parse(text_of(line))
            yield event, level, fields
        for level, event in re.findall(r'in_log_format\("(\w+)", "(\w+)"', text):
            yield event, level, {"message"}
        for level, line in re.findall(rf'log_directly\(\s*"(\w+)",\s*({LITERALS})', text):
            event, fields = parse(text_of(line))
            yield event, level, fields


def logged():
    """Returns the levels and the fields of each event."""
    events = collections.defaultdict(lambda: (set(), set()))
    for event, level, fields in all_calls():
        events[event][0].add(level)
        events[event][1].update(fields)
    return dict(events)


def rows(heading):
    """Returns the cells of the rows of all tables that begin with `heading`."""
    tables = re.findall(rf"^\| {heading} \|.*\n\|[-|]+\n((?:\|.*\n)+)", PAGE, re.M)
    return [[cell.strip(" `") for cell in line.strip("|").split("|")]
            for table in tables for line in table.splitlines()]


def documented():
    return {event: (set(levels.split(", ")), set(re.findall(r"\w+", fields)))
            for event, levels, fields, _, _ in rows("event")}


class Extraction(unittest.TestCase):
    def test_forms_of_calls(self):
        source = r'''log_warn("one a={} " "b=\"c={}\"", 1, 2);
                     log_error(R"(node={} event=two what="x=y")", 3);
                     constexpr std::string_view kLine = "event=three d={}";
                     log_info(kLine, 4);'''
        self.assertEqual(list(log_calls(source)), [("one", "warning", {"a", "b"}),
                                                   ("two", "error", {"node", "what"}),
                                                   ("three", "info", {"d"})])

    def test_an_unreadable_call_is_not_skipped(self):
        for source in ("log_info(line());", 'write_log(LogLevel::info, "one");'):
            with self.assertRaises(ValueError):
                list(log_calls(source))

    def test_knows_why_raft_raises_a_level(self):
        record = body_of("NodeCore::record(", RAFT_LOGGER)
        rules = record[record.index("LogLevel level"):record.index("const bool is_rare")]
        tested = re.findall(r"== \w+::(\w+)|(\w+)\(event", rules)
        self.assertEqual({"".join(each) for each in tested}, {"is_turning_point", *RAISED})
        self.assertEqual(re.findall(r"LogLevel::(\w+)", rules), ["info", "debug", "warn", "error"])


class Page(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.logged, cls.documented = logged(), documented()

    def test_has_every_event(self):
        self.assertEqual(sorted(self.logged.keys() - self.documented.keys()), [])

    def test_has_no_other_event(self):
        self.assertEqual(sorted(self.documented.keys() - self.logged.keys()), [])

    def test_has_each_event_once(self):
        self.assertCountEqual([row[0] for row in rows("event")], self.documented)

    def test_levels_and_fields(self):
        for event in sorted(self.logged.keys() & self.documented.keys()):
            with self.subTest(event):
                self.assertEqual(self.documented[event], self.logged[event])

    def test_reasons(self):
        reasons = [*names_of("StepDown").values(), *names_of("MessageFault").values()]
        self.assertCountEqual([row[0] for row in rows("reason")],
                              [reason for reason in reasons if reason != "none"])


if __name__ == "__main__":
    unittest.main()
