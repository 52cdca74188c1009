"""schemas_test.py JOBS: the types of Kubernetes and Grafana, from npm, for the files in
apps/deploy/, and in the folder JOBS, which coracle_add_deployment() has made.

Exits with 77, for "skipped", if this machine has no Node.js.
"""

import glob
import os
import shutil
import subprocess
import sys
import unittest

HERE = os.path.dirname(os.path.abspath(__file__))
ROOT = os.path.join(HERE, "..", "..")
DEPLOY = os.path.join(ROOT, "apps", "deploy")
SKIPPED = 77


class SchemasTest(unittest.TestCase):
    def check(self, *files):
        ended = subprocess.run(["node", "check.js", *files], cwd=FOLDER, stdout=subprocess.PIPE,
                               stderr=subprocess.STDOUT, encoding="utf-8", check=False)
        return ended.returncode, ended.stdout

    def test_files(self):
        files = glob.glob(os.path.join(DEPLOY, "kubernetes", "*.yaml"))
        files += glob.glob(os.path.join(JOBS, "kubernetes", "*.yaml"))
        self.assertEqual(len(files), 4)
        code, text = self.check(*files, os.path.join(DEPLOY, "monitoring", "dashboard.json"))
        self.assertEqual((code, text), (0, "11 objects, 0 errors\n"), text)

    def test_mistakes_are_found(self):
        """Unknown fields and wrong values."""
        damages = {"unknown.yaml": ("kubernetes/coracle.yaml", "publishNotReady", "publishUnready"),
                   "enum.yaml": ("kubernetes/coracle.yaml", "Parallel", "AtOnce"),
                   "format.yaml": ("kubernetes/coracle.yaml", "storage: 10Gi", "storage: 10GB"),
                   "number.yaml": ("kubernetes/seeds.yaml", "s: 10000", "s: all"),
                   "panel.json": ("monitoring/dashboard.json", '"absolute"', '"relative"')}
        for damaged, (file, right, wrong) in damages.items():
            with open(os.path.join(DEPLOY, file), encoding="utf-8") as source:
                text = source.read()
            self.assertIn(right, text)
            with open(os.path.join(FOLDER, damaged), "w", encoding="utf-8") as target:
                target.write(text.replace(right, wrong))
        code, text = self.check(*damages)
        self.assertEqual(code, 1)
        for damaged in damages:
            self.assertIn(f"\n{damaged}: ", "\n" + text)


if __name__ == "__main__":
    if shutil.which("node") is None or shutil.which("npm") is None:
        print("skipped: this machine has no Node.js with npm")
        sys.exit(SKIPPED)
    FOLDER = subprocess.run([os.path.join(ROOT, "cmake", "npm"), "tests/deploy/schemas"],
                            stdout=subprocess.PIPE, encoding="utf-8", check=True).stdout.strip()
    shutil.copy(os.path.join(HERE, "schemas", "check.js"), FOLDER)  # beside what it requires
    JOBS = os.path.abspath(sys.argv.pop(1))
    unittest.main()
