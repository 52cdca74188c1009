"""page_test.py DOCUMENT: the modules in raft/service/page/, with Node.js.

Runs the tests in *_test.mjs, and compares the page's figures with those of `bench/run election`.
DOCUMENT is the C++ source that contains the page.

Exits with 77, for "skipped", if this machine has no Node.js.
"""

import glob
import json
import os
import random
import shutil
import subprocess
import sys
import tempfile
import unittest

HERE = os.path.dirname(os.path.abspath(__file__))
ROOT = os.path.join(HERE, "..", "..")
SKIPPED = 77

sys.path.insert(0, ROOT)
from bench.election import model, paper  # noqa: E402
from bench.election.statistics import summarize  # noqa: E402


def run_node(*arguments, text=None):
    return subprocess.run(["node", *arguments], input=text, stdout=subprocess.PIPE,
                          stderr=subprocess.STDOUT, encoding="utf-8", check=False)


class PageTest(unittest.TestCase):
    def evaluate(self, module, expression, value=None):
        """The value of a JavaScript expression, which can use the exports of a module, and `value`."""
        path = os.path.join(ROOT, "raft", "service", "page", module)
        ended = run_node("--input-type=module", text=(
            f"import * as page from {json.dumps('file://' + os.path.realpath(path))};\n"
            f"const value = {json.dumps(value)};\n"
            f"console.log(JSON.stringify({expression}));"))
        self.assertEqual(ended.returncode, 0, ended.stdout)
        return json.loads(ended.stdout)

    def test_modules(self):
        ended = run_node("--test", *sorted(glob.glob(os.path.join(HERE, "*_test.mjs"))))
        self.assertEqual(ended.returncode, 0, ended.stdout)

    def test_modules_fit_into_one_script(self):
        """Their top-level names must be unique, and each must come after those that it imports."""
        with open(DOCUMENT, encoding="utf-8") as source:
            script = source.read().split('<script type="module">')[1].split("</script>")[0]
        with tempfile.NamedTemporaryFile("w", suffix=".mjs", encoding="utf-8") as file:
            # Everything but the start of the page runs without a browser.
            start = script.index("const recording = byId('recording');")
            file.write(script[:start])
            file.flush()
            ended = run_node(file.name)
        self.assertEqual(ended.returncode, 0, ended.stdout)

    def test_figures_are_those_of_the_benchmark(self):
        samples = [random.Random(seed).lognormvariate(5, 0.5) for seed in range(101)]
        for count in (1, 2, 100, 101):
            figures = self.evaluate("statistics.js", "page.summarize(value)", samples[:count])
            expected = summarize(samples[:count])
            self.assertEqual(figures.pop("count"), count)
            for name, figure in figures.items():
                self.assertAlmostEqual(figure, expected[name], places=9, msg=name)

    def test_the_paper_is_that_of_the_benchmark(self):
        figures = self.evaluate("paper.js", "page.FIGURE_16")
        self.assertEqual({name: dict(zip(paper.COLUMNS, row)) for name, row in figures.items()},
                         {name: paper.figures(name) for name in paper.RANGES})

    def test_the_model_is_that_of_the_benchmark(self):
        for name in paper.RANGES[2:]:
            low, high = map(float, name.split("-"))
            for servers in (3, 5, 7):
                split = model.split_probability(low, high, servers, servers - 1, 0.8)
                expected = model.mean_with_splits(low, high, servers - 1, 1.5, low / 2, split)
                timing = {"shortest": low, "longest": high, "heartbeat": low / 2}
                figure = self.evaluate("election_model.js", "page.expectedMean(...value)",
                                       [timing, servers])
                self.assertAlmostEqual(figure, expected, places=9, msg=name)


if __name__ == "__main__":
    if not shutil.which("node"):
        print("skipped: there is no Node.js")
        sys.exit(SKIPPED)
    DOCUMENT = sys.argv.pop(1)
    unittest.main()
