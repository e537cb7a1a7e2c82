"""Maps from a kernel on a machine without a batch system: the display, errors and interrupts."""

import os
import pty
import re
import sys
import time
import urllib.request
from html import unescape
from subprocess import DEVNULL, Popen

from kernel import FIRST_CELL, KernelTest, until

FAILING = """
def invert(x):
    held(x)
    if x == 0:
        raise ValueError("<img src=x> & <b>zero</b>")
    return 1 / x
"""
HELD = "pmap = ParallelMap(held, [0, 1, 2, 3], output_dir='out', n_workers=1); pmap.compute();"


class Showing(KernelTest):
    def test_one_display_has_the_first_failure_and_a_link_until_the_end(self):
        self.cell(FAILING)
        cell = self.start("ParallelMap(invert, [0, 1, 2], output_dir='out', n_workers=1).compute()")
        cell.showing("1/3 done, 1 failed")
        self.assertNotIn("token=", str(cell.frames[0]))
        until(lambda: "<a href" in cell.showing("1/3").frames[-1]["text/html"], lambda: cell.text)
        page = cell.frames[-1]["text/html"]
        self.assertIn("call 0: ValueError: &lt;img src=x&gt; &amp; &lt;b&gt;zero", page)
        link = unescape(re.search(r'<a href="(http://127\.0\.0\.1:[^"]+)"', page)[1])
        with urllib.request.build_opener(urllib.request.HTTPCookieProcessor).open(link) as answer:
            self.assertEqual(answer.status, 200)
        self.let_calls_end()
        cell.end("MapError")
        self.assertEqual(cell.outputs, ["display_data", "error"])
        self.assertIn("2/3 done, 1 failed", cell.shown)
        self.assertNotRegex(str(cell.frames), "<img src=x>[^']*</pre>")
        self.assertNotIn(link.partition("token=")[2], f"{cell.frames[-1]}{cell.traceback}")
        self.assertRegex(cell.error, r"invert\((x=)?0\)")
        self.assertRegex(cell.error, r'line 4, in invert\n +raise ValueError\("<img')
        # The cell's own line is followed by the failure, and not by pages of our code.
        self.assertRegex(
            cell.traceback, r"^.*line 1, .*\n +ParallelMap\(invert.*\nMapError: 1 of 3"
        )

    def test_a_cell_that_ends_with_compute_shows_a_summary(self):
        cell = self.cell("ParallelMap(abs, [1, 2, 3], output_dir='out', local=True).compute()")
        self.assertEqual(cell.result, "<list of 3 result paths>")
        self.assertEqual(
            cell.shown.splitlines()[1:],
            [
                "computed 3 calls of abs; results are in out/abs.h5",
                "to see the results: .results, .table() or .report() of the map, "
                'or of acme_js.open_run("out")',
            ],
        )
        self.assertEqual(self.value("[path[-4:] for path in _]"), ["0.h5", "1.h5", "2.h5"])

    def test_a_failure_has_number_and_position_where_they_differ(self):
        self.cell("def invert(x): return 1 / x")
        self.cell("ParallelMap(invert, [1, 2], output_dir='out').compute()")
        update = "ParallelMap(invert, [0, 1, 2], output_dir='out').compute(update=True)"
        cell = self.cell(update, "MapError")
        self.assertIn("task_id 2 at results[0]: ZeroDivisionError", cell.shown)
        self.assertRegex(cell.error, r"(?s)task_id 2 at results\[0\], invert\(0\) .*debug\(0\)")
        missing = self.cell("open_run('out').results[0]", "AcmeError")
        self.assertIn("no result of task_id 2 at results[0]", missing.error)

    def test_the_debugger_finds_the_variables_of_a_failed_call(self):
        self.cell(FAILING)
        self.cell("ParallelMap(invert, [1, 0]).compute(debug=True)", "ValueError")
        cell = self.start("%debug", allow_stdin=True)
        for command in ("p ('x is', x)", "quit"):
            self.client.get_stdin_msg(timeout=60)
            self.client.input(command)
        self.assertIn("('x is', 0)", cell.end().printed)

    def test_calls_are_not_forced_to_print_colors_into_their_logs(self):
        self.cell("def forced(x): return [name for name in os.environ if 'FORCE' in name]")
        self.assertIn("FORCE_COLOR", self.value("forced(0)"))
        self.cell("pmap = ParallelMap(forced, [0, 1], output_dir='out'); pmap.compute();")
        self.assertFalse({"FORCE_COLOR", "CLICOLOR_FORCE"} & set(self.value("pmap.results[0]")))

    def test_a_terminal_gets_one_bar(self):
        ours, theirs = pty.openpty()
        self.addCleanup(os.close, ours)
        program = [sys.executable, "-c", FIRST_CELL + HELD]
        with Popen(program, cwd=self.folder, env=self.env, stdin=DEVNULL, stderr=theirs) as script:
            os.close(theirs)
            text = b""
            try:
                while b"2/4 done" not in text or b"token=" not in text:
                    text += os.read(ours, 4096)
            finally:
                self.let_calls_end()
            while not re.search(rb"4/4 done[^\r]*\r\n", text):
                text += os.read(ours, 4096)
        self.assertEqual(script.returncode, 0)
        screen = [line.rpartition("\r\033[K")[2] for line in text.decode().split("\r\n")]
        [bar] = [line for line in screen if "/4 done" in line]
        self.assertRegex(bar, r"^\|#{25}\| held: 4/4 done \[\d\d:\d\d\]$")
        self.assertEqual(sum("token=" in line for line in screen), 1)


class Interrupting(KernelTest):
    def assert_resumes(self):
        self.assertEqual(self.value("open_run('out').results[:2]"), [0, 10])
        self.let_calls_end()
        self.cell(HELD)
        self.assertEqual(self.value("list(pmap.results)"), [0, 10, 20, 30])
        self.assertEqual([x for x in self.begun() if x < 2], [0, 1])

    def test_once(self):
        cell = self.interrupt(self.start(HELD).showing("2/4 done"))
        self.assertEqual(cell.outputs, ["display_data", "error"])
        self.assertIn("output_dir=", cell.shown)
        self.assertNotIn("selectors.py", cell.traceback)
        self.assertEqual(self.value("pmap.table()['status'].tolist()")[1:3], ["done", "missing"])
        self.assert_resumes()

    def test_twice_in_a_row(self):
        cell = self.start(HELD).showing("2/4 done")
        self.manager.interrupt_kernel()
        time.sleep(0.02)
        self.interrupt(cell)
        self.assert_resumes()

    def test_workers_of_a_setup_function_stay_usable(self):
        self.cell("client = local_cluster_setup(1)")
        before = self.value("repr(client)")
        cell = self.start(HELD).showing("2/4 done")
        self.manager.interrupt_kernel()
        time.sleep(0.02)
        self.interrupt(cell)
        again = self.start(HELD).showing("2/4 done")
        self.assertIn("2/4 done", self.interrupt(again).shown)
        # The interrupted call must not hold the only worker.
        other = "ParallelMap(abs, [-1, -2], write_worker_results=False).compute()"
        self.assertEqual(self.value(other), [1, 2])
        self.assert_resumes()
        self.assertEqual(self.value("repr(client)"), before)

    def test_killing_the_kernel_leaves_nothing_and_keeps_results(self):
        self.start(HELD).showing("2/4 done")
        self.kill()
        self.assert_nothing_is_left()
        self.restart()
        self.assert_resumes()

    def test_restarting_during_a_map_in_memory_leaves_nothing(self):
        self.start("ParallelMap(held, [1, 2], write_worker_results=False).compute()").showing("1/2")
        until(lambda: list(self.folder.glob(".acme-objects-*")))
        self.restart()
        self.assert_nothing_is_left()
