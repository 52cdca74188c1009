"""Installs each package outside the clone, without an index, and runs the examples of its pages."""
import os
import re
import shutil
import subprocess

import bridge
from bridge import ROOT
from services import PATIENCE, WithServers

GUIDE = ROOT / "docs/guide/clients.md"


def blocks_of(page, mark):
    return re.findall(rf"^```{mark}\n(.*?)^```", page.read_text("utf-8"), re.M | re.S)


class Packages(WithServers):
    def shell(self, line, **environment):
        ended = subprocess.run(line, shell=True, cwd=self.folder, text=True, capture_output=True,
                               timeout=5 * PATIENCE, env=os.environ | environment)
        self.assertEqual(ended.returncode, 0, f"{line}\n{ended.stdout}{ended.stderr}")
        return ended.stdout

    def prepare(self, language):
        self.addresses = ",".join(self.begin("jobs", tls=False))
        shutil.copytree(ROOT / "clients" / language, self.folder / "clone")

    def run_examples(self, language, mark, interpreter, name, **environment):
        """The second example of the guide takes its servers from the environment."""
        first, second = blocks_of(GUIDE, mark)[:2]
        self.assertEqual(blocks_of(ROOT / "clients" / language / "README.md", mark), [first])
        self.assertEqual(len([line for line in first.splitlines() if line]), 3)
        (self.folder / name).write_text(re.sub(r"(127.0.0.1:810\d,?)+", self.addresses, first))
        self.assertEqual(self.shell(f"{interpreter} {name}", **environment), "ready\n")
        (self.folder / name).write_text(second)
        with subprocess.Popen([*interpreter.split(), name], cwd=self.folder, text=True,
                              stdout=subprocess.PIPE,
                              env=os.environ | environment | {"CORACLE_API": self.addresses}) as it:
            try:
                self.assertEqual(it.stdout.readline(), "1 jobs\n")
                self.command("call", "submit", '{"id": "a"}')
                self.command("call", "take")
                self.assertEqual(it.stdout.readline(), "a leased\n")
            finally:
                it.kill()
        self.until(lambda: '"ready"' in self.command("call", "list"))

    def test_python(self):
        self.prepare("python")
        self.shell("/usr/bin/python3 -m build --no-isolation --outdir dist clone")
        pip = "/usr/bin/python3 -m pip install --no-index --no-build-isolation --target"
        for target, source in (("from_wheel", "dist/*.whl"), ("from_clone", "./clone")):
            self.shell(f"{pip} {target} {source}")
            self.assertTrue((self.folder / target / "coracle/py.typed").exists())
            self.run_examples("python", "python", "/usr/bin/python3 -S -u", "example.py",
                              PYTHONPATH=target)

    def test_javascript(self):
        bridge.demand("node", "npm")
        self.prepare("javascript")
        self.shell("npm pack --offline ./clone")
        for source in ("--install-links ./clone", "./coracle-client-*.tgz"):
            shutil.rmtree(self.folder / "node_modules", ignore_errors=True)
            (self.folder / "package.json").write_text('{"type": "module"}')
            self.shell(f"npm install --offline --no-package-lock --no-audit {source}")
            self.run_examples("javascript", "js", "node", "example.js")
        tools = self.shell(f"{ROOT}/cmake/npm tests/clients").strip()
        shutil.copy(ROOT / "tests/clients/usage.ts", self.folder)
        self.shell(f"{tools}/node_modules/.bin/tsc --strict --noEmit --target es2022 "
                   "--module nodenext usage.ts")

    def test_both_have_the_version_and_the_license_of_coracle(self):
        project = (ROOT / "CMakeLists.txt").read_text()
        version = re.search(r"project\(\w+\s+VERSION (\S+)", project)[1]
        for file in ("python/pyproject.toml", "javascript/package.json"):
            path = ROOT / "clients" / file
            self.assertIn(f'"{version}"', path.read_text())
            self.assertEqual(path.with_name("LICENSE").read_text(), (ROOT / "LICENSE").read_text())


if __name__ == "__main__":
    bridge.main()
