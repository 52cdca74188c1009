"""The order of the folders in a layer, and what they may include, and which headers are installed.
tests/tidy/ checks the order of the layers."""

import functools
import importlib.util
import pathlib
import re
import subprocess
import unittest

ROOT = pathlib.Path(__file__).resolve().parents[2]

# Lowest first: a folder may include only those before it.
ORDER = {
    "runtime": "core basics tasks files flags run uv sim",
    "net": "core msgpack json rpc tls http_wire websocket http http2 grpc metrics postgres redis "
           "uv sim",
    "raft": "advice log delays peers machine transport disk identity policy state node report "
            "client table map sim/linearizability sim sim/script service/typed service/flags "
            "service/text service/page service/ask service/observer service/view "
            "service/elections service/server service/commands service/recorder service/sim "
            "service/demo store",
}
FACTORIES = {("net/core/back_end.cc", "net/uv/uv_net.h"),
             ("runtime/run/run.cc", "runtime/uv/uv_back_end.h")}

# Each user's program compiles the internal headers that a public header includes.
INSTALLED_INTERNAL_MAX = 75
INSIDE_OF_A_NODE = ("raft/node/", "raft/state/", "raft/policy/", "raft/peers/")
# Internal types that the manual or a public signature names.
SHOWN_TYPES = {"DescriptorWait", "Fiber", "FileCall", "FileWay", "Loop", "OpenMode"}


def folder_of(path):
    """Within its layer; empty for a public header."""
    return "/".join(path.split("/")[1:-1])


@functools.cache
def included_by(path):
    return re.findall(r"^#include <coracle/(.*)>", (ROOT / path).read_text("utf-8"), re.MULTILINE)


def reached_from(sources, through=lambda header: True, includes=included_by):
    """All headers that these include: directly, or through the headers that `through` accepts."""
    found, left = set(), list(sources)
    while left:
        new = set(includes(left.pop())) - found
        found |= new
        left += filter(through, new)
    return found


def outside(*folders):
    return lambda header: not header.startswith(folders)


def upward_includes(sources, order, includes=included_by):
    """A public header belongs to no folder: it stands for the headers that it includes."""
    return {(source, header) for source in filter(folder_of, sources)
            for header in reached_from([source], lambda each: not folder_of(each), includes)
            if header in sources and folder_of(header)
            and order.index(folder_of(header)) > order.index(folder_of(source))}


def sources_in(*folders):
    return {str(path.relative_to(ROOT)) for folder in folders
            for path in (ROOT / folder).rglob("*") if path.suffix in (".h", ".cc")}


def load_public():
    """docs/tools/public.py, which decides what the API reference shows."""
    spec = importlib.util.spec_from_file_location("public", ROOT / "docs/tools/public.py")
    module = importlib.util.module_from_spec(spec)
    spec.loader.exec_module(module)
    return module


def installed_headers():
    return subprocess.run([ROOT / "tests/consumer/public_headers", ROOT], check=True,
                          capture_output=True, text=True).stdout.split()


class Structure(unittest.TestCase):
    def test_folders_include_only_lower_folders(self):
        for layer, order in ORDER.items():
            sources = sources_in(layer)
            self.assertEqual(set(map(folder_of, sources)), {"", *order.split()})
            self.assertEqual(upward_includes(sources, order.split()) - FACTORIES, set())

    def test_a_public_header_hides_no_loop(self):
        includes = {"x/low/a.cc": ["x/public.h"], "x/public.h": ["x/high/b.h"], "x/high/b.h": []}
        self.assertEqual(upward_includes(includes, ["low", "high"], includes.get),
                         {("x/low/a.cc", "x/high/b.h")})
        self.assertEqual(upward_includes(includes, ["high", "low"], includes.get), set())

    def test_exactly_the_headers_that_public_headers_reach_are_installed(self):
        public = set(load_public().headers())
        self.assertEqual(set(installed_headers()), public | reached_from(public))

    def test_public_headers_cite_no_rule_ids(self):
        for path in load_public().headers():
            cited = re.findall(r"[(;] ?[A-Z]\d\d?[,)]", (ROOT / path).read_text("utf-8"))
            self.assertEqual(cited, [], path)

    def test_few_internal_headers_are_installed(self):
        internal = set(installed_headers()) - set(load_public().headers())
        self.assertLessEqual(len(internal), INSTALLED_INTERNAL_MAX)
        self.assertEqual([path for path in internal if path.startswith(INSIDE_OF_A_NODE)], [])

    def test_using_namespace_coracle_brings_no_internal_type(self):
        public = load_public()
        found = set()
        for path in filter(folder_of, installed_headers()):
            text = (ROOT / path).read_text("utf-8")
            for body in re.findall(r"^namespace coracle \{$(.*?)^\}  // namespace coracle$", text,
                                   re.MULTILINE | re.DOTALL):
                outer = re.sub(r"^namespace (\w+) \{$.*?^\}(  // namespace \1)$", "", body,
                               flags=re.MULTILINE | re.DOTALL)
                types = re.findall(r"^(?:class|struct|enum class) (?:\[\[\w+\]\] )?(\w+)[^;\n]*\{",
                                   outer, re.MULTILINE)
                found |= set(types) - set(public.FROM_SUBFOLDERS.get(path, []))
        self.assertEqual(found, SHOWN_TYPES)

    def test_services_and_the_client_reach_a_node_through_one_header(self):
        reached = reached_from(sources_in("raft/service/", "raft/client/"), outside("raft/sim/"))
        self.assertEqual({path for path in reached if path.startswith(INSIDE_OF_A_NODE)},
                         {"raft/node/internals.h"})
        through_the_simulator = r"((cluster|internals)(_|\(\))?|of\([^;]*\))(\.|->)state\("
        self.assertEqual([path for path in sources_in("raft/service/", "raft/client/") if re.search(
            through_the_simulator, (ROOT / path).read_text("utf-8"))], [])

    def test_the_framework_does_not_know_the_store(self):
        sources = sources_in("raft/service/") - sources_in("raft/service/recorder/")
        reached = reached_from(sources, outside("raft/sim/", "raft/service/recorder/"))
        self.assertNotIn("raft/replicated_map.h", reached)
        self.assertEqual([path for path in sorted(sources) if re.search(
            r"ReplicatedMap|MapCommand", (ROOT / path).read_text("utf-8"))], [])

    def test_the_tests_of_raft_mirror_its_folders(self):
        folders = {path.parent.name for path in ROOT.glob("tests/raft/*/*_test.cc")}
        self.assertEqual({name for name in folders if not (ROOT / "raft" / name).is_dir()}, set())

    def test_a_header_with_a_container_checks_its_layout(self):
        """Otherwise a program with _GLIBCXX_DEBUG would link, and crash."""
        @functools.cache
        def checks(path):
            included = included_by(path)
            return "runtime/core/build_mode.h" in included or any(map(checks, included))

        member = r"^ +std::(vector|deque|list|(unordered_)?(multi)?(map|set))<.*> \w+(\{\})?;"
        with_one = [path for path in installed_headers()
                    if re.search(member, (ROOT / path).read_text("utf-8"), re.M)]
        self.assertGreater(len(with_one), 50)
        self.assertEqual([path for path in with_one if not checks(path)], [])


if __name__ == "__main__":
    unittest.main()
