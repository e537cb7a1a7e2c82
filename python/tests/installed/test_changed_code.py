"""Whoever materializes a graph must have the code that the client and the workers have."""

from __future__ import annotations

import importlib
import os
import sys
import tempfile
import unittest
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any
from unittest import mock

import dask
from distributed import Client

from acme_dask import LocalCluster, Scheduler, SchedulerError

# The process that materializes the graph unpickles a `Gain` and pickles it again, so a stale
# version of the module there changes the value.
SOURCE = """
class Gain:
    def __init__(self, hops=()):
        self.hops = hops
    def __reduce__(self):
        return Gain, ((*self.hops, {factor}),)

def factors_{factor}(gain):
    return sorted(set(gain.hops))

def apply(gain):
    return factors_{factor}(gain)
"""


def add_to_path(folder: str) -> None:
    sys.path.append(folder)


def reload_study() -> None:
    importlib.reload(importlib.import_module("study"))


class Code(unittest.TestCase):
    def setUp(self) -> None:
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        self.folder = folder.name
        self.file = Path(folder.name, "study.py")
        for patch in (
            mock.patch.object(sys, "path", [*sys.path]),
            mock.patch.object(sys, "dont_write_bytecode", True),
            mock.patch.dict(os.environ, PYTHONDONTWRITEBYTECODE="1"),
        ):
            patch.start()
            self.addCleanup(patch.stop)
        self.addCleanup(sys.modules.pop, "study", None)
        self.write(1)

    def write(self, factor: int) -> None:
        self.file.write_text(SOURCE.format(factor=factor))

    @contextmanager
    def client(self, workers: int = 1) -> Iterator[Client]:
        options: dict[str, Any] = {"protocol": "tcp://", "dashboard_address": None}
        with LocalCluster(None, workers, 1, **options) as cluster, Client(cluster) as client:
            yield client

    def factors(self, client: Client, name: str = "apply") -> Any:
        study = importlib.import_module("study")
        # Several tasks, since the scheduler reads a graph of one known function by itself.
        futures = client.map(getattr(study, name), [study.Gain(), study.Gain()], pure=False)
        return futures[0].result(timeout=60)

    def test_edits_reloads_and_restarts(self) -> None:
        add_to_path(self.folder)
        with self.client() as client:
            self.assertEqual(self.factors(client), [1])
            self.write(2)
            self.assertEqual(self.factors(client), [1], "edited, but not reloaded")
            reload_study()
            client.run(reload_study)
            self.assertEqual(self.factors(client), [2], "reloaded everywhere")
            self.write(3)
            reload_study()
            client.restart()
            self.assertEqual(self.factors(client), [3], "restarted")
            self.assertEqual(self.factors(client, "factors_3"), [3])

    def test_restart_after_a_package_was_upgraded(self) -> None:
        self.file = Path(self.folder, "site-packages", "study.py")
        self.file.parent.mkdir()
        self.write(1)
        add_to_path(str(self.file.parent))
        with self.client() as client:
            self.assertEqual(self.factors(client), [1])
            self.write(2)
            reload_study()
            client.restart()
            self.assertEqual(self.factors(client), [2])

    def test_uploaded_file_replaces_the_module(self) -> None:
        add_to_path(self.folder)
        with self.client() as client, tempfile.TemporaryDirectory() as other:
            self.assertEqual(self.factors(client), [1])
            sys.path.insert(0, other)
            self.file = Path(other, "study.py")
            for factor in (2, 3):
                self.write(factor)
                reload_study()
                client.upload_file(str(self.file))
                self.assertEqual(self.factors(client), [factor])

    def test_folder_added_later(self) -> None:
        with self.client() as client:
            add_to_path(self.folder)
            client.run(add_to_path, self.folder)
            self.assertEqual(self.factors(client), [1])

    def test_folder_added_before_an_adaptive_cluster_has_workers(self) -> None:
        with self.client(workers=0) as client:
            client.cluster.adapt(minimum=0, maximum=1, wait_count=100)
            add_to_path(self.folder)
            self.assertEqual(self.factors(client), [1])


class Versions(unittest.TestCase):
    def test_old_dask_is_refused_before_anything_starts(self) -> None:
        for start in (LocalCluster, lambda: Scheduler(protocol="tcp://")):
            with mock.patch.object(dask, "__version__", "2024.8.2"):
                with self.assertRaisesRegex(SchedulerError, "2025.4 or newer.*2024.8.2") as raised:
                    start()
            self.assertEqual(raised.exception.code, "DASK_TOO_OLD")
