"""The table of releases in docs/operate/upgrade.md, as tests/releases/lookup reads it; and the
upgrade steps of the newest release."""

import pathlib
import subprocess
import unittest

RELEASES = pathlib.Path(__file__).resolve().parents[1] / "releases"


def lookup(*names):
    return subprocess.run([RELEASES / "lookup", *names], capture_output=True, encoding="utf-8",
                          check=False)


class Table(unittest.TestCase):
    def test_each_release_is_recorded(self):
        listed = {line.split()[0] for line in lookup().stdout.splitlines()}
        self.assertEqual(listed, {path.parent.name for path in RELEASES.glob("*/recorded.tar.xz")})
        self.assertLessEqual({"0.0.0", "0.1.0", "0.2.0", "0.3.0", "0.4.0", "0.5.0"}, listed)

    def test_a_release_is_named_by_its_version_or_its_commit(self):
        for name in ("0.2.0", "0.2", "v0.2.0", "e4ea9af", "E4EA9AF", "e4ea9af0123"):
            self.assertEqual(lookup(name).stdout, "0.2.0 e4ea9af\n", name)

    def test_other_names_are_refused_with_the_table(self):
        for name in ("0", "0.9", "main", "", "*"):
            done = lookup(name)
            self.assertEqual((done.returncode, done.stdout), (2, ""), name)
            self.assertIn("0.1.0 107e048", done.stderr)


class UpgradeSteps(unittest.TestCase):
    def test_each_patch_quotes_its_step_from_the_changelog(self):
        changelog = (RELEASES.parents[1] / "CHANGELOG.md").read_text("utf-8")
        unreleased = " ".join(changelog.split("\n## ")[1].split())
        for patch in RELEASES.glob("*/upgrade_steps/*.patch"):
            if patch.name != "texts.patch":  # which no release promises
                step = " ".join(patch.read_text("utf-8").split("--- a/")[0].split())
                self.assertTrue(step and step in unreleased, f"{patch.name}: `{step}`")


if __name__ == "__main__":
    unittest.main()
