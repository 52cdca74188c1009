"""The order of the folders in a layer, and which of their headers are installed. tests/tidy/ checks
the order of the layers."""

import functools
import pathlib
import re
import subprocess
import unittest

ROOT = pathlib.Path(__file__).resolve().parents[2]

# Lowest first: a folder may include only those before it.
ORDER = {
    "net": "core msgpack json rpc tls http_wire websocket http http2 grpc metrics postgres redis "
           "uv sim",
    "raft": "log peers machine transport disk identity policy state node client map "
            "sim/linearizability sim sim/script service service/page service/view "
            "service/elections service/commands service/server service/recorder service/sim "
            "service/demo",
}
FACTORIES = {("net/core/back_end.cc", "net/uv/uv_net.h")}


def folder_of(path):
    """Within its layer; empty for a public header."""
    return "/".join(path.split("/")[1:-1])


def includes_of(layer):
    """For each source, the headers of the same layer that it includes."""
    pattern = re.compile(rf"^#include <coracle/({layer}/[\w/.]+)>", re.MULTILINE)
    return {str(path.relative_to(ROOT)): pattern.findall(path.read_text(encoding="utf-8"))
            for path in (ROOT / layer).rglob("*") if path.suffix in (".h", ".cc")}


def upward_includes(includes, order):
    """A public header belongs to no folder: it stands for the headers that it includes."""
    def reached(source):
        for header in includes[source]:
            yield from [header] if folder_of(header) else reached(header)

    return {(source, header) for source in includes if folder_of(source)
            for header in reached(source)
            if order.index(folder_of(header)) > order.index(folder_of(source))}


def installed_headers():
    return subprocess.run([ROOT / "tests/consumer/public_headers", ROOT], check=True,
                          capture_output=True, text=True).stdout.split()


class Structure(unittest.TestCase):
    def test_folders_include_only_lower_folders(self):
        for layer, order in ORDER.items():
            includes = includes_of(layer)
            self.assertEqual(set(map(folder_of, includes)), {"", *order.split()})
            self.assertEqual(upward_includes(includes, order.split()) - FACTORIES, set())

    def test_a_public_header_hides_no_loop(self):
        includes = {"x/low/a.cc": ["x/public.h"], "x/public.h": ["x/high/b.h"]}
        self.assertEqual(upward_includes(includes, ["low", "high"]), {("x/low/a.cc", "x/high/b.h")})
        self.assertEqual(upward_includes(includes, ["high", "low"]), set())

    def test_no_internal_header_is_installed_by_accident(self):
        installed = installed_headers()
        lines = (ROOT / "tests/scripts/internal_headers.txt").read_text("utf-8").splitlines()
        self.assertEqual({path for path in installed if folder_of(path)},
                         {line for line in lines if line and not line.startswith("#")})

    def test_a_header_with_a_container_checks_its_layout(self):
        """Otherwise a program with _GLIBCXX_DEBUG would link, and crash."""
        @functools.cache
        def checks(path):
            included = re.findall(r"#include <coracle/(.*)>", (ROOT / path).read_text("utf-8"))
            return "runtime/core/build_mode.h" in included or any(map(checks, included))

        member = r"^ +std::(vector|deque|list|(unordered_)?(multi)?(map|set))<.*> \w+(\{\})?;"
        with_one = [path for path in installed_headers()
                    if re.search(member, (ROOT / path).read_text("utf-8"), re.M)]
        self.assertGreater(len(with_one), 50)
        self.assertEqual([path for path in with_one if not checks(path)], [])

    def test_no_installed_header_defines_the_server_of_a_node(self):
        installed = installed_headers()
        defining = {str(path.relative_to(ROOT)) for path in (ROOT / "raft").rglob("*.h")
                    if "class Node::Server" in path.read_text("utf-8")}
        self.assertEqual(len(defining), 1)
        self.assertEqual(defining & set(installed), set())


if __name__ == "__main__":
    unittest.main()
