"""A study that is run again with another virtual environment, which may have the same packages."""

import json
import os
import shutil
import subprocess
import sysconfig
import unittest
import venv
from pathlib import Path

from test_stages import InFolder

from acme_js import open_run

STUDY = """
import json, linked, loose, labfilter
from acme_js import ParallelMap
pmap = ParallelMap(
    lambda x: x * labfilter.GAIN * loose.GAIN * linked.GAIN,
    [1, 2], output_dir="out", n_workers=1, progress=False, local=True,
)
plan = pmap.plan()
reasons = [one["reason"] for one in plan["outdated"] + plan["doubtful"]]
if not reasons:
    pmap.compute()
print(json.dumps([plan["kept"], reasons]))
"""


def make_environment(folder, version="1.0", gain=1, loose=1, **options):
    """It has a package with a version, a module without one, and an editable install."""
    venv.create(folder, **{"symlinks": True, **options})
    packages = next(Path(folder).glob("lib/python*/site-packages"))
    linked = os.path.abspath("../linked")
    (packages / "others.pth").write_text(f"{sysconfig.get_path('purelib')}\n{linked}\n")
    (packages / "loose.py").write_text(f"GAIN = {loose}\n")
    (packages / "labfilter.py").write_text(f"GAIN = {gain}\n")
    (packages / f"labfilter-{version}.dist-info").mkdir()
    (packages / f"labfilter-{version}.dist-info/METADATA").write_text(
        f"Name: labfilter\nVersion: {version}\n"
    )


class OtherEnvironment(InFolder):
    def setUp(self):
        super().setUp()
        for folder in "project", "linked":
            Path(folder).mkdir()
        Path("linked/linked.py").write_text("GAIN = 1\n")
        os.chdir("project")
        Path("study.py").write_text(STUDY)
        make_environment("env")
        self.assertEqual(self.run_in("env"), [0, []])

    def run_in(self, folder):
        done = subprocess.run([f"{folder}/bin/python", "study.py"], capture_output=True, text=True)
        self.assertEqual(done.returncode, 0, done.stderr)
        return json.loads(done.stdout)

    def assert_doubt(self, folder, reason):
        self.assertRegex("; ".join(self.run_in(folder)[1]), reason)

    def test_equal_software_is_no_change(self):
        shutil.copytree(".", "../copy", symlinks=True)
        make_environment("../copies", symlinks=False)
        make_environment("../rebuilt")
        self.assertEqual(self.run_in("../copies"), [2, []])
        shutil.rmtree("env")
        self.assertEqual(open_run("out").describe()["changes"], [])
        self.assertEqual(self.run_in("../rebuilt"), [2, []])
        self.assertEqual(open_run("out").describe()["changes"], [])
        os.chdir("../copy")
        self.assertEqual([self.run_in("env"), self.run_in("../rebuilt")], [[2, []], [2, []]])

    def test_what_differs_is_named(self):
        make_environment("newer", version="2.0")
        self.assert_doubt("newer", "^labfilter 1.0 is now labfilter 2.0$")
        make_environment("patched", gain=2)
        self.assert_doubt("patched", "labfilter 1.0 with other files")
        make_environment("other", loose=2)
        shutil.rmtree("env")
        self.assert_doubt("other", "loose has another version")

    def test_another_checkout_behind_an_editable_install(self):
        make_environment("other")
        Path("../fork").mkdir()
        Path("../fork/linked.py").write_text("GAIN = 2\n")
        packages = next(Path("other").glob("lib/python*/site-packages"))
        (packages / "first.pth").write_text(os.path.abspath("../fork"))
        self.assert_doubt("other", "linked|the interpreter")

    def test_a_view_sees_an_upgrade_in_the_new_place(self):
        make_environment("rebuilt")
        self.assertEqual(self.run_in("rebuilt"), [2, []])
        info = next(Path("rebuilt").glob("lib/*/site-packages/labfilter-*"))
        info.rename(info.with_name("labfilter-3.0.dist-info"))
        self.assertRegex(open_run("out").describe()["changes"][0], "doubtful.*labfilter 3.0")


if __name__ == "__main__":
    unittest.main()
