"""Maps from a kernel on a real SLURM: jobs, their requests, and every way to end them."""

import subprocess

from kernel import KernelTest, jobs, until

OPTIONS = "output_dir='out', n_workers=1, mem_per_call='300MB'"
MAP = f"pmap = ParallelMap(held, [0, 1, 2, 3], {OPTIONS})\n"
IN_MEMORY = "ParallelMap(held, [1, 2], write_worker_results=False, mem_per_call='300MB').compute()"
SETUP = "client = slurm_cluster_setup('8GBXS', n_workers=1, mem_per_worker='500MB')"
JOB = """
def job(x):
    time.sleep(0.3)
    return "{SLURM_JOB_ID}_0".format_map(os.environ)
"""
GREEDY = """
def greedy(mb):
    held = b"x" * (mb * 10**6)
    time.sleep(3)
    return int(os.environ["SLURM_MEM_PER_NODE"])
"""


class SlurmTest(KernelTest):
    uses_slurm = True

    def set_queue(self, state):
        """Jobs wait while it is DOWN."""
        command = ["scontrol", "update", "PartitionName=8GBXS"]
        subprocess.run([*command, f"State={state}"], check=True)
        self.addCleanup(subprocess.run, [*command, "State=UP"], check=True)


class Ending(SlurmTest):
    def test_interrupting_in_the_queue_keeps_earlier_results(self):
        self.interrupt(self.start(MAP + "pmap.compute()").showing("2/4 done"))
        self.assertEqual(self.value("pmap.results[1]"), 10)
        until(lambda: not jobs())
        self.set_queue("DOWN")
        cell = self.start(MAP + "pmap.compute()")
        until(jobs)
        self.interrupt(cell.showing("workers ready: 0/1"))
        until(lambda: not jobs())
        self.assertEqual(self.value("open_run('out').results[:2]"), [0, 10])

    def test_interrupting_a_setup_function_cancels_its_jobs(self):
        self.set_queue("DOWN")
        cell = self.start(SETUP)
        until(jobs)
        self.interrupt(cell)
        self.assert_nothing_is_left()

    def test_killing_or_restarting_ends_the_jobs_of_a_map(self):
        self.start(IN_MEMORY).showing("1/2 done")
        self.assertTrue(jobs() and list(self.folder.glob(".acme-objects-*")))
        self.kill()
        self.assert_nothing_is_left()
        self.restart()
        self.start(IN_MEMORY).showing("1/2 done")
        self.restart()
        self.assert_nothing_is_left()

    def test_killing_or_restarting_ends_the_jobs_of_a_setup_function(self):
        self.cell(SETUP)
        self.start(IN_MEMORY).showing("1/2 done")
        self.assertTrue(jobs())
        self.kill()
        self.assert_nothing_is_left()
        self.restart()
        self.cell(SETUP)
        self.restart()
        self.assert_nothing_is_left()


class Jobs(SlurmTest):
    def test_two_maps_use_the_jobs_of_a_setup_function(self):
        self.cell(JOB)
        for setup in (
            SETUP,
            "client = esi_cluster_setup('8GBXS', n_workers=1, mem_per_worker='1GB')",
        ):
            with self.subTest(setup):
                self.assertNotIn("token=", self.cell(f"{setup}\nclient").text)
                [started] = jobs()
                self.cell("with ParallelMap(job, [1, 2]) as pmap: pmap.compute()")
                self.assertEqual(self.value("list(pmap.results)"), [started] * 2)
                self.interrupt(self.start(IN_MEMORY).showing("1/2 done"))
                self.cell("ids = ParallelMap(job, [3, 4], write_worker_results=False).compute()")
                self.assertEqual((self.value("ids"), jobs()), ([started] * 2, [started]))
                self.cell("cluster_cleanup(client)")
                until(lambda: not jobs())

    def test_memory_and_walltime_reach_the_jobs(self):
        self.set_queue("DOWN")
        fixed = "mem_per_call='700MiB', walltime='00:07:00'"
        by_call = "mem_per_call=lambda x: f'{x * 600}MiB', walltime='00:09:00'"
        # A job has 200 MiB more than its call, for the worker itself.
        for options, asked in (fixed, ["900M 7:00"]), (by_call, ["2000M 9:00", "800M 9:00"]):
            count = len(asked)
            cell = self.start(f"ParallelMap(held, [1, 3], n_workers={count}, {options}).compute()")
            until(lambda count=count: len(jobs()) == count, lambda cell=cell: cell.text)
            self.assertEqual(jobs("%m %l"), asked)
            self.interrupt(cell)
            # `acme serve` stays for the kernel's next map, but batch jobs do not.
            until(lambda: not jobs(), jobs)

    def test_max_mem_limits_the_larger_jobs_of_calls_that_need_more(self):
        self.cell(GREEDY)
        limits = "n_workers=1, mem_per_call='300MB', max_mem='700MB'"
        self.cell(f"pmap = ParallelMap(greedy, [1, 450, 900], {limits})")
        self.assertIn("max_mem", self.cell("pmap.compute()", "MapError").shown)
        self.assertEqual(self.value("pmap.table()['status'].tolist()"), ["done", "done", "failed"])
        small, large = self.value("pmap.results[:2]")
        self.assertTrue(small < 500 < large < 900, (small, large))

    def test_refusals_name_the_keywords_of_python(self):
        for options, text in [
            ("partition='nope'", "started: partition: there is no nope; there are 8GBXS"),
            ("n_workers=0", "started: n_workers: 0 is not"),
            ("walltime='soon'", 'started: walltime: "soon" is not'),
            ("on_error='ignore'", 'on_error "ignore" is unknown'),
            ("time_limit=-1", "time_limit is -1: give seconds"),
        ]:
            source = f"ParallelMap(held, [0, 1], mem_per_call='1GB', {options}).compute()"
            self.assertIn(text, self.cell(source, "AcmeError").error)


class Detached(SlurmTest):
    def test_interrupting_wait_does_not_cancel_but_cancel_does(self):
        self.cell(MAP + "pmap.detach()")
        self.restart()
        waiting = self.start("run = open_run('out'); run.wait()").showing("2/4 done")
        self.assertNotIn("token=", str(self.interrupt(waiting).frames[-1]))
        self.assertIn("running", self.cell("run").result)
        self.assertTrue(jobs())
        self.assertIn(".wait()", self.cell(MAP + "pmap.compute()", "AcmeError").error)
        self.assertIn("2 of 4 done, 0 failed, cancelled", self.cell("run.cancel()").result)
        until(lambda: not jobs())
        self.assertIn("resume()", self.cell("run.wait()").shown)
        self.cell("run.results[3]", "AcmeError")
        self.interrupt(self.start("run.resume()").showing("2/4 done"))
        self.cell("run.resume(detach=True)")
        self.assertTrue(jobs())
        self.cell("run.cancel()")
        self.let_calls_end()
        self.assertEqual(self.value("list(run.resume().results)"), [0, 10, 20, 30])
        self.assertEqual([x for x in self.begun() if x < 2], [0, 1])

    def test_a_module_that_is_edited_in_the_queue_does_not_change_the_results(self):
        module = self.folder / "analysis.py"
        module.write_text("def scale(x):\n    return x * 2\n")
        self.set_queue("DOWN")
        self.cell(
            f"from analysis import scale\nrun = ParallelMap(scale, [1, 2], {OPTIONS}).detach()"
        )
        module.write_text("def scale(x):\n    return x * 300\n")
        waiting = self.start("run.wait()").showing("waiting for 1 job")
        self.set_queue("UP")
        self.assertIn("analysis.py changed", waiting.end().shown)
        self.assertEqual(self.value("list(run.results)"), [2, 4])
