"""Runs the stage runner as a process, on small stages in a temporary repository."""
import os
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

PROGRAM = """
import sys
from pathlib import Path
from stage_runner.command_line import main
from stage_runner.stage import Stage

def stage(name, depth, **options):
    return Stage(name, depth, "", [f"echo {name} >>.build/ran; eval ${{DO_{name}:-}}"], **options)

sys.exit(main([
    stage("lint", "quick"), stage("build", "quick"), stage("test", "quick", needs=["build"]), stage("slow", "gate"),
    Stage("seeds", "deep", "", ["echo $SEED >>.build/ran"]),
    Stage("hang", "deep", "", ["timeout 60 sleep 60 & wait"], limit_minutes=0.005),
], Path.cwd()))
"""
GATE = ["lint", "build", "test", "slow"]


class StageRunnerTests(unittest.TestCase):
    def setUp(self):
        self.root = Path(self.enterContext(tempfile.TemporaryDirectory()))
        subprocess.run(["git", "init", "--quiet", self.root], check=True)
        (self.root / ".gitignore").write_text(".build/\n")
        self.set_compiler("6.3")

    def set_compiler(self, version):
        compiler = self.root / ".build" / "swift"
        compiler.parent.mkdir(exist_ok=True)
        compiler.write_text(f"#!/bin/sh\necho {version}\n")
        compiler.chmod(0o755)

    def run_stages(self, *words, **variables):
        """Returns the exit status and the stages that ran. The variable DO_name holds a command for that stage."""
        ran = self.root / ".build" / "ran"
        ran.write_text("")
        environment = {"PATH": f"{ran.parent}:{os.environ['PATH']}", "PYTHONPATH": str(Path(__file__).resolve().parent)}
        # A process that outlived the run would keep the pipe open until the timeout.
        done = subprocess.run([sys.executable, "-B", "-c", PROGRAM, *words], cwd=self.root, env=environment | variables,
                              capture_output=True, text=True, timeout=40, check=False)
        self.output = done.stdout
        return done.returncode, ran.read_text().split()

    def test_names_select_stages_and_the_builds_that_they_need(self):
        self.assertEqual(self.run_stages("test"), (0, ["build", "test"]))
        self.assertEqual(self.run_stages("quick", "--again"), (0, GATE[:3]))
        self.assertEqual(self.run_stages("tset"), (2, []))
        self.assertEqual(self.run_stages("--list"), (0, []))

    def test_a_failure_stops_only_the_stages_that_need_the_failed_one(self):
        self.assertEqual(self.run_stages(DO_build="false"), (1, ["lint", "build", "slow"]))
        self.assertEqual(self.run_stages(), (0, ["build", "test"]))
        self.assertEqual(self.run_stages(), (0, []))

    def test_an_interrupted_run_resumes(self):
        self.assertEqual(self.run_stages(DO_test="kill $PPID; sleep 60"), (130, GATE[:3]))
        self.assertEqual(self.run_stages(), (0, GATE[1:]))

    def test_any_change_repeats_a_stage(self):
        file = self.root / "new file"
        for change in (file.touch, lambda: file.write_text("x"), lambda: file.chmod(0o755), file.unlink,
                       lambda: self.set_compiler("6.4")):
            change()
            self.assertEqual(self.run_stages("lint"), (0, ["lint"]))
        self.assertEqual(self.run_stages("lint", CONCLAVE="another tool"), (0, ["lint"]))

    def test_a_pass_does_not_count_if_files_have_changed_meanwhile(self):
        self.run_stages("lint", DO_lint="touch edited")
        (self.root / "edited").unlink()
        self.assertEqual(self.run_stages("lint"), (0, ["lint"]))

    def test_fresh_seeds_differ_and_can_be_replayed(self):
        _, first = self.run_stages("seeds")
        replay = self.output.split(".ci/run")[-1].split()
        self.assertEqual(self.run_stages(*replay), (0, first))
        self.assertNotIn(self.run_stages("seeds")[1], ([], first))

    def test_a_stage_that_hangs_fails_and_leaves_no_process(self):
        self.assertEqual(self.run_stages("hang")[0], 1)


if __name__ == "__main__":
    unittest.main()
