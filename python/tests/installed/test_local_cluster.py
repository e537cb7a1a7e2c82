"""acme_dask.LocalCluster as it is installed; run by e2e/src/python/from-git.test.ts."""

from __future__ import annotations

import asyncio
import os
import socket
import subprocess
import sys
import tempfile
import time
import unittest
import urllib.error
import urllib.request
from collections.abc import Callable
from pathlib import Path
from typing import Any
from unittest import mock

import dask
import psutil
from distributed import Client, KilledWorker, SpecCluster
from distributed.core import Status

from acme_dask import LocalCluster, Scheduler, SchedulerError

SMALL: dict[str, Any] = {"n_workers": 1, "threads_per_worker": 1, "dashboard_address": None}


def wait_until(condition: Callable[[], object]) -> None:
    deadline = time.monotonic() + 60
    while not condition():
        assert time.monotonic() < deadline, "waited too long"
        time.sleep(0.05)


def schedulers() -> list[psutil.Process]:
    children = [p for p in psutil.Process().children() if p.status() != psutil.STATUS_ZOMBIE]
    return [child for child in children if "--temporary" in child.cmdline()]


def double(x: int) -> int:
    """Sent by name, so the process that materializes the graph needs this import path."""
    return 2 * x


class Clusters(unittest.TestCase):
    def tearDown(self) -> None:
        self.assertEqual(schedulers(), [])

    def test_scale_keeps_results(self) -> None:
        with LocalCluster("lab", 1, 1, dashboard_address=None) as cluster, Client(cluster) as c:
            self.assertIsInstance(cluster, SpecCluster)
            self.assertRegex(repr(cluster), r"\(lab, 'tls://127.0.0.1:\d+', workers=1")
            self.assertIn("lab", cluster._repr_html_())
            self.assertEqual(cluster.dashboard_link, "")
            cluster.scale(2)
            c.wait_for_workers(2)
            held = [c.scatter(i, workers=[worker]) for i, worker in enumerate(c.nthreads())]
            nannies = list(cluster.workers.values())
            with self.assertNoLogs("distributed.nanny", "WARNING"):
                cluster.scale(1)
                wait_until(lambda: any(nanny.status == Status.closed for nanny in nannies))
            self.assertEqual(len(c.nthreads()), 1)
            self.assertEqual(c.gather(held), [0, 1])
            self.assertIn("Scheduler", cluster.get_logs())

    def test_adapt_from_no_workers_and_back(self) -> None:
        with LocalCluster(**{**SMALL, "n_workers": 0}) as cluster, Client(cluster) as client:
            cluster.adapt(minimum=0, maximum=1, interval="100ms")
            self.assertEqual(dask.delayed(double)(21).compute(), 42)
            wait_until(lambda: not cluster.workers and not client.nthreads())

    def test_asynchronous_with_threads(self) -> None:
        async def use() -> int:
            cluster = LocalCluster(**SMALL, processes=False, asynchronous=True)
            # The client starts it.
            async with Client(cluster, asynchronous=True) as client, cluster:
                await cluster.scale(2)
                await client.wait_for_workers(2)
                return await client.submit(os.getpid)

        self.assertEqual(asyncio.run(use()), os.getpid())

    def test_dashboard_link_has_the_token(self) -> None:
        with LocalCluster(n_workers=0, dashboard_address=":0") as cluster, Client(cluster) as c:
            self.assertRegex(c.dashboard_link, r"^http://127.0.0.1:\d+/status\?token=.")
            browser = urllib.request.build_opener(
                urllib.request.ProxyHandler({}), urllib.request.HTTPCookieProcessor()
            )
            with self.assertRaises(urllib.error.HTTPError) as refused:
                browser.open(c.dashboard_link.partition("?")[0])
            refused.exception.close()
            with browser.open(c.dashboard_link) as page:
                self.assertIn(b"<html", page.read())

    def test_settings_of_the_program_reach_the_scheduler(self) -> None:
        with dask.config.set({"distributed.scheduler.allowed-failures": 0}):
            cluster = LocalCluster(**SMALL, protocol="tcp://")
        with cluster, Client(cluster.scheduler_address) as client:
            with self.assertRaises(KilledWorker) as killed:
                client.submit(os._exit, 1).result()
            self.assertEqual(killed.exception.allowed_failures, 0)

    def test_closing_is_quick_after_the_scheduler_has_ended(self) -> None:
        cluster = LocalCluster(
            n_workers=0, dashboard_address=None, scheduler_kwargs={"idle_timeout": "1s"}
        )
        wait_until(lambda: cluster.scheduler.status == Status.closed)
        cluster.close(timeout=10)
        self.assertEqual(cluster.status, Status.closed)

    def test_a_fork_does_not_keep_the_scheduler_alive(self) -> None:
        program = (
            "import acme_dask, os, sys\n"
            "cluster = acme_dask.LocalCluster(n_workers=0, dashboard_address=None)\n"
            "if os.fork() == 0: print(flush=True)\n"
            "sys.stdin.read(); os._exit(0)"
        )
        pipes: dict[str, Any] = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE}
        with subprocess.Popen([sys.executable, "-c", program], **pipes) as parent:
            parent.stdout.readline()
            children = psutil.Process(parent.pid).children()
            [scheduler] = [child for child in children if "--temporary" in child.cmdline()]
            parent.kill()
            wait_until(lambda: not scheduler.is_running() or scheduler.status() == "zombie")

    def test_a_taken_port_is_reported(self) -> None:
        with socket.create_server(("127.0.0.1", 0)) as taken:
            port = taken.getsockname()[1]
            with self.assertRaisesRegex(RuntimeError, f"(?s)ended with code 1.*{port}"):
                LocalCluster(**SMALL, scheduler_port=port)

    def test_what_cannot_work_is_refused(self) -> None:
        with self.assertRaisesRegex(ValueError, "inproc"):
            LocalCluster(protocol="inproc://")
        with self.assertRaisesRegex(TypeError, "does not support preload"):
            Scheduler(preload=["setup.py"])
        with self.assertRaisesRegex(ValueError, "security=True"):
            Scheduler(protocol=None, security=None)

    def test_an_old_node_is_named(self) -> None:
        with tempfile.TemporaryDirectory() as folder, mock.patch.dict(os.environ, PATH=folder):
            Path(folder, "node").write_text("#!/bin/sh\necho v20.9.0\n")
            Path(folder, "node").chmod(0o700)
            with self.assertRaisesRegex(SchedulerError, "20.19 or newer.* is v20.9.0") as raised:
                LocalCluster()
        self.assertEqual(raised.exception.code, "NODE_TOO_OLD")
