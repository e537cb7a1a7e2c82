"""acme's scheduler as a child process, in the form that Dask's ``SpecCluster`` expects."""

from __future__ import annotations

import asyncio
import collections
import contextlib
import json
import logging
import os
import subprocess
import sys
import tempfile
import threading
import time
import weakref
from pathlib import Path
from typing import Any
from urllib.parse import parse_qsl, urlencode, urlsplit

from distributed import Security
from distributed.core import Status
from distributed.deploy.spec import ProcessInterface
from distributed.utils import format_dashboard_link

from acme_dask import _options
from acme_dask._command import SchedulerError, scheduler_command

START_TIMEOUT_S = 120
CLOSE_TIMEOUT_S = 5
"""The wait before the scheduler is killed. At exit, Dask allows 10 s for a whole cluster."""
POLL_INTERVAL_S = 0.01
REPORTED_LINES = 20
"""How many lines of the scheduler's output the error for a failed start includes."""

# Use Dask's logger name, which programs and `silence_logs` configure.
logger = logging.getLogger("distributed.scheduler")

#: Python's log levels by the numeric levels in the scheduler's JSON log.
_LEVELS = {30: logging.INFO, 40: logging.WARNING, 50: logging.ERROR, 60: logging.CRITICAL}


class Scheduler(ProcessInterface):
    """acme's scheduler, for ``scheduler_cls=`` of dask-jobqueue and for any ``SpecCluster``.

    The arguments are those of ``distributed.Scheduler``. It needs either ``security`` with
    certificates, or ``protocol="tcp://"`` for no encryption. It ends with this program.

    >>> from dask_jobqueue import SLURMCluster
    >>> cluster = SLURMCluster(cores=4, memory="8GB", scheduler_cls=Scheduler, security=True)

    Raises
    ------
    SchedulerError
        If Node is missing, Node or Dask is too old, or the scheduler does not start.
    TypeError
        For arguments that only a scheduler in Python can follow, such as ``plugins``.
    """

    address: str | None
    dashboard_link: str
    """The dashboard's URL with its token; empty if there is no dashboard."""
    cluster_name: str
    """The name to pass to ``acme status``, ``acme-worker --cluster`` and ``Client.connect``."""

    def __init__(
        self,
        *,
        host: str | None = None,
        port: int | None = 0,
        interface: str | None = None,
        protocol: str | None = None,
        security: Security | None = None,
        dashboard: bool | None = None,
        dashboard_address: str | int | None = None,
        scheduler_file: str | os.PathLike[str] | None = None,
        contact_address: str | None = None,
        allowed_failures: int | None = None,
        blocked_handlers: list[str] | None = None,
        idle_timeout: str | float | None = None,
        worker_ttl: str | float | None = None,
        validate: bool | None = None,
        **unsupported: Any,
    ) -> None:
        super().__init__()
        # Ignore empty values, since clusters always pass some arguments, such as `services`.
        if names := [name for name, value in unsupported.items() if value]:
            raise TypeError(
                f"acme's scheduler does not support {', '.join(names)}: leave that out, or use "
                "Dask's scheduler"
            )
        scheme = _options.scheme_of(protocol, host) or "tls"
        self._security = None if _options.is_plaintext(scheme) else security or Security()
        if self._security is not None and not _options.has_certificates(self._security):
            raise ValueError(
                "acme's scheduler has no certificates, and without TLS whoever reaches its port "
                "can run code as you. Give the cluster security=True, or "
                'protocol="tcp://" if you want no encryption'
            )
        self._command = [
            *scheduler_command(),
            *("--temporary", "--no-restart", f"--python={sys.executable}"),
            *_options.listen_flags(scheme, host, port, interface),
            _options.dashboard_flag(dashboard, dashboard_address),
        ]
        self._settings = {
            "allowed-failures": allowed_failures,
            "blocked-handlers": blocked_handlers,
            "idle-timeout": idle_timeout,
            "worker-ttl": worker_ttl,
            "validate": validate,
        }
        self._scheduler_file = scheduler_file
        self._process: subprocess.Popen[bytes] | None = None
        self._output: collections.deque[str] = collections.deque(maxlen=REPORTED_LINES)
        self.contact_address = contact_address
        self.dashboard_link = ""
        self.cluster_name = ""

    async def start(self) -> None:
        """Returns when the scheduler listens at ``address``."""
        # The folder can be temporary, because the scheduler copies the certificates.
        with tempfile.TemporaryDirectory(prefix="acme-dask-") as folder:
            contact_file = Path(self._scheduler_file or Path(folder, "scheduler.json"))
            contact_file.unlink(missing_ok=True)
            command = [*self._command, f"--scheduler-file={contact_file}"]
            if self._security is not None:
                command += _options.certificate_flags(self._security, Path(folder))
            self._process = process = subprocess.Popen(
                command,
                stdin=subprocess.PIPE,
                stderr=subprocess.PIPE,
                bufsize=0,
                env=_options.environment(self._settings),
                # Keep Ctrl-C and notebook interrupts from killing the scheduler.
                start_new_session=True,
            )
            _processes.add(process)
            try:
                contact = await self._wait_for_contact(process, contact_file)
            except BaseException:
                await self.close()
                raise
        self.address = contact["address"]
        self.cluster_name = Path(contact["cluster"]).name
        self.dashboard_link = _dashboard_link(contact)
        await super().start()
        threading.Thread(
            target=self._notice_end, args=(process, asyncio.get_running_loop()), daemon=True
        ).start()

    async def close(self) -> None:
        """Returns when the process has ended."""
        process = self._process
        if process is not None:
            _close_input(process)
            deadline = time.monotonic() + CLOSE_TIMEOUT_S
            # Poll, because executors accept no work while the interpreter is exiting.
            while process.poll() is None:
                if time.monotonic() > deadline:
                    process.kill()
                await asyncio.sleep(POLL_INTERVAL_S)
        await super().close()

    async def _wait_for_contact(self, process: subprocess.Popen[bytes], file: Path) -> Any:
        reader = threading.Thread(target=self._forward_output, args=(process,), daemon=True)
        reader.start()
        deadline = time.monotonic() + START_TIMEOUT_S
        while not file.exists():
            if process.poll() is not None and not reader.is_alive():
                problem = f"ended with code {process.returncode}"
            elif time.monotonic() > deadline:
                problem = f"did not start within {START_TIMEOUT_S} s"
            else:
                await asyncio.sleep(POLL_INTERVAL_S)
                continue
            raise SchedulerError("\n".join([f"acme's scheduler {problem}:", *self._output]))
        return json.loads(file.read_text())

    def _forward_output(self, process: subprocess.Popen[bytes]) -> None:
        assert process.stderr is not None
        with process.stderr, open(process.stderr.fileno(), errors="replace", closefd=False) as text:
            for line in text:
                level, message = _log_record(line.rstrip())
                self._output.append(message)
                logger.log(level, "%s", message)

    def _notice_end(
        self, process: subprocess.Popen[bytes], loop: asyncio.AbstractEventLoop
    ) -> None:
        """Waits for the process to exit, as after ``idle_timeout`` or ``client.shutdown()``."""
        code = process.wait()
        if code != 0:
            logger.error("acme's scheduler ended with code %d", code)
        self.status = Status.closed
        # Closing wakes those who wait in `finished()`. A closed loop has none.
        with contextlib.suppress(RuntimeError):
            loop.call_soon_threadsafe(lambda: loop.create_task(ProcessInterface.close(self)))


def _log_record(line: str) -> tuple[int, str]:
    try:
        record = json.loads(line)
        return _LEVELS[record["level"]], record["msg"]
    except (ValueError, KeyError, TypeError):
        return logging.INFO if line.startswith("Scheduler ended") else logging.WARNING, line


def _dashboard_link(contact: dict[str, Any]) -> str:
    port = contact["services"].get("dashboard")
    if port is None:
        return ""
    host = contact["httpHost"]
    if host in ("0.0.0.0", "::"):
        host = urlsplit(contact["address"]).hostname
    # Keep the user's link template, but replace its token, which may be another cluster's.
    link = urlsplit(format_dashboard_link(f"[{host}]" if ":" in host else host, port))
    token = Path(contact["cluster"], "token").read_text().strip()
    return link._replace(query=urlencode({**dict(parse_qsl(link.query)), "token": token})).geturl()


def _close_input(process: subprocess.Popen[bytes]) -> None:
    """Closes the scheduler's stdin. It exits once no process holds that pipe open."""
    assert process.stdin is not None
    process.stdin.close()


def _close_inherited_inputs() -> None:
    for process in _processes:
        _close_input(process)


_processes: weakref.WeakSet[subprocess.Popen[bytes]] = weakref.WeakSet()

# A forked child of the program must not keep the scheduler alive.
os.register_at_fork(after_in_child=_close_inherited_inputs)
