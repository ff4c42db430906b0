"""Tests the stage runner on small stages in a temporary repository, and checks that the real stages omit no check."""
import os
import re
import subprocess
import sys
import tempfile
import unittest
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import stages

PROGRAM = """
import os
import sys
from pathlib import Path
from stage_runner import commands
from stage_runner.command_line import main
from stage_runner.stage import Stage

def stage(name, depth, **options):
    return Stage(name, depth, "", [f"echo {name} >>.build/ran; eval ${{DO_{name}:-}}"], **options)

commands.GRACE_SECONDS = 1
os.environ["RUNNER"] = str(os.getpid())
sys.exit(main([
    stage("lint", "quick"), stage("build", "quick"), stage("test", "quick", needs=["build"]), stage("slow", "gate"),
    Stage("seeds", "deep", "", ["echo $SEED >>.build/ran"]),
    Stage("hang", "deep", "", ["timeout 60 sleep 60 & wait"], limit_minutes=0.005),
    stage("package", "pre-release", needs=["build"]),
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

    def run_stages(self, *words, output=subprocess.PIPE, **variables):
        """Returns the exit status and the stages that ran. The variable DO_name holds a command for that stage."""
        ran = self.root / ".build" / "ran"
        ran.write_text("")
        environment = {"PATH": f"{ran.parent}:{os.environ['PATH']}", "PYTHONPATH": str(Path(__file__).resolve().parent)}
        # A process that outlived the run would keep the pipe open until the timeout.
        done = subprocess.run([sys.executable, "-B", "-c", PROGRAM, *words], cwd=self.root, env=environment | variables,
                              stdout=output, stderr=subprocess.PIPE, text=True, timeout=40, check=False)
        self.output, self.errors = done.stdout, done.stderr
        return done.returncode, ran.read_text().split()

    def test_names_select_stages_and_the_builds_that_they_need(self):
        self.assertEqual(self.run_stages("test"), (0, ["build", "test"]))
        self.assertEqual(self.run_stages("quick", "--again"), (0, GATE[:3]))
        self.assertEqual(self.run_stages("pre-release"), (0, ["build", "package"]))
        self.assertEqual(self.run_stages("tset"), (2, []))
        self.assertEqual(self.run_stages("--list"), (0, []))

    def test_a_failure_stops_only_the_stages_that_need_the_failed_one(self):
        self.assertEqual(self.run_stages(DO_build="false"), (1, ["lint", "build", "slow"]))
        self.assertEqual(self.run_stages(), (0, ["build", "test"]))
        self.assertEqual(self.run_stages(), (0, []))

    def test_an_interrupted_run_resumes(self):
        self.assertEqual(self.run_stages(DO_test="kill $RUNNER; sleep 60"), (130, GATE[:3]))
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

    def test_a_command_that_is_killed_fails(self):
        self.assertEqual(self.run_stages("lint", DO_lint="kill -KILL $$"), (1, ["lint"]))

    def test_a_runner_that_is_killed_leaves_no_process(self):
        self.assertEqual(self.run_stages(DO_lint="kill -KILL $RUNNER; sleep 60"), (-9, ["lint"]))

    def test_repeated_interrupts_leave_no_process(self):
        command = "trap '' TERM; for _ in {1..200}; do kill $RUNNER || break; sleep 0.002; done; sleep 60"
        status, ran = self.run_stages(DO_lint=command)
        self.assertNotEqual(status, 0)
        self.assertEqual(ran, ["lint"])

    def test_a_command_that_keeps_starting_children_leaves_no_process(self):
        command = "trap '' TERM; kill $RUNNER; for _ in {1..1000}; do sleep 60 & sleep 0.005; done"
        self.assertEqual(self.run_stages(DO_lint=command), (130, ["lint"]))

    def test_an_interrupt_ends_servers_in_sessions_of_their_own(self):
        server = 'import os, time; os.setsid(); os.kill(int(os.getenv("RUNNER")), 15); time.sleep(60)'
        self.assertEqual(self.run_stages(DO_lint=f"python3 -c '{server}' & wait"), (130, ["lint"]))

    def test_a_pass_does_not_count_if_a_change_was_undone_meanwhile(self):
        (self.root / "source").write_text("wrong\n")
        os.utime(self.root / "source", (0, 0))
        self.run_stages("lint", DO_lint="echo right >source; grep right source; echo wrong >source")
        self.assertEqual(self.run_stages("lint"), (0, ["lint"]))

    def test_a_closed_pipe_ends_the_run_quietly(self):
        reader, writer = os.pipe()
        os.close(reader)
        self.addCleanup(os.close, writer)
        for word in ("gate", "--list"):
            self.assertEqual((self.run_stages(word, output=writer), self.errors), ((-13, []), ""))

    def test_the_run_continues_if_its_records_are_removed(self):
        self.assertEqual(self.run_stages(DO_lint="rm -r .build/stages"), (0, GATE))

    def test_in_a_git_hook_a_stage_can_use_another_repository(self):
        index = self.root / ".git" / "index"
        command = "git init .build/other; cd .build/other; touch file; git add file"
        status, _ = self.run_stages("lint", DO_lint=command, GIT_DIR=str(index.parent), GIT_INDEX_FILE=str(index))
        self.assertEqual((status, index.exists()), (0, False))


class CoverageTests(unittest.TestCase):
    @staticmethod
    def listed(arguments):
        """The names of the checks with real processes that these arguments select. No arguments select all."""
        words = [stages.ROOT / "Tests/Interop/run", "--list", *arguments.split()]
        output = subprocess.run(words, stdout=subprocess.PIPE, text=True, timeout=600, check=True).stdout
        return {line.split()[0] for line in output.splitlines()}

    def test_every_check_with_real_processes_runs_in_a_stage(self):
        commands = "\n".join(command for stage in stages.STAGES for command in stage.commands)
        checks = self.listed("")
        with ThreadPoolExecutor(2) as pool:
            staged = set().union(*pool.map(self.listed, re.findall(r"Tests/Interop/run ([^\n;]+)", commands)))
        self.assertTrue(checks)
        self.assertEqual(checks - staged, set(), "Add these checks to a stage in .ci/stages.py.")


if __name__ == "__main__":
    unittest.main()
