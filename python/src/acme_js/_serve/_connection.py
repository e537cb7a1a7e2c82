"""Starts ``acme serve`` and exchanges JSON lines with it; see ``docs/reference/serve.md``.

``acme serve`` is the Node process that runs maps and reads runs for Python. Most callers need only
``Connection.ask``. ``_channel.py`` uses the lower-level ``send``, ``tell`` and ``read``.
"""

from __future__ import annotations

import binascii
import codecs
import contextlib
import json
import os
import re
import resource
import selectors
import socket
import subprocess
import sys
import tempfile
import threading
import time
import weakref
from collections.abc import Callable
from typing import IO, Any

from acme_js._display import Display, with_log_as_text
from acme_js._errors import AcmeError, MapError
from acme_js._node import acme_command, inherited_variables
from acme_js._serve import _records
from acme_js._serve._lines import Lines

PROTOCOL = 2
POLL_SECONDS = 0.1
READ_BYTES = 2**20
#: How long to wait for the process to cancel its jobs. It then continues in the background.
CLOSE_SECONDS = 60
#: Names the file in which the preloaded library records what a call uses.
RECORDS_VARIABLE = "ACME_FILE_RECORDS"
#: The requests that plan or run calls.
MAP_REQUESTS = ("compute", "detach", "grow", "plan", "resume")

Event = dict[str, Any]


class Connection:
    """A server process, which exits when this object is closed or collected, or Python dies."""

    def __init__(self, only_reads: bool = False) -> None:
        """With ``only_reads``, the server tells an observed call what it has read of runs."""
        command = acme_command()
        variables = inherited_variables()
        self.records_reads = only_reads and is_in_observed_call()
        if self.records_reads:
            variables["ACME_RUN_READS"] = variables[RECORDS_VARIABLE]
        self.surroundings = surroundings()
        self._first_variables = inherited_variables()
        #: The variables that have ever differed from those.
        self._changed_names: set[str] = set()
        read, write = os.pipe()
        self._answers = os.fdopen(read, "rb", buffering=0)
        ours, theirs = socket.socketpair()
        # Use a file, because a pipe would fill up while it is not read between requests.
        self._messages = tempfile.TemporaryFile()
        try:
            self._process = process = subprocess.Popen(
                [*command, "serve", "--fd", str(write), "--lines", str(theirs.fileno())],
                stdin=subprocess.PIPE,
                stdout=self._messages,
                stderr=self._messages,
                pass_fds=[write, theirs.fileno()],
                env=variables,
                # Jupyter interrupts the whole process group, which must not include the workers.
                start_new_session=True,
            )
        finally:
            os.close(write)
            theirs.close()
        self.lines = Lines(ours, lambda: process.poll() is None)
        self._decoder = codecs.getincrementaldecoder("utf-8")("replace")
        self._shown_bytes = 0
        #: Log records from before this time are not shown.
        self._log_start_ms = 0
        #: The pieces of a line whose end has not come yet.
        self._unread: list[bytes] = []
        #: The beginnings of long parts of results, by position and part.
        self._pieces: dict[tuple[int, int], bytearray] = {}
        self._requests = self._answered = 0
        #: Whether the latest map has a run folder.
        self._stores_results = False
        #: Held by the thread using the connection, so that a map's requests are not interleaved.
        self.in_use = threading.Lock()
        self.close = weakref.finalize(self, _end, process, self._answers, self._messages, ours)
        #: The scheduler's address, while the process has workers that outlast a map.
        self.cluster: str | None = None

    @property
    def is_open(self) -> bool:
        return self.close.alive and self._process.poll() is None

    def ask(
        self,
        request: dict[str, Any],
        display: Display,
        on_event: Callable[[Event], None] | None = None,
    ) -> Any:
        """Sends a request and returns its result. A KeyboardInterrupt also cancels the work."""
        wants_records = _handlers_for(request) is not None
        try:
            self.begin()
            if wants_records:
                self.lines.attach()
            answer = self._exchange(request, display, on_event)
        except BaseException as cause:
            with contextlib.suppress(AcmeError):
                self._exchange({"op": "interrupt"}, display, None)
            # Drop the traceback, which would only show the polling loop.
            if isinstance(cause, KeyboardInterrupt):
                cause.__traceback__ = None
            raise
        finally:
            if wants_records:
                self.lines.detach()
        error = answer.get("error")
        if error is None:
            return answer["result"]
        if error["code"] == "MAP_FAILED":
            failure = MapError(error["message"], error["failed"])
            failure._shown_calls = error.get("shownCalls", [])
            failure._first_error = error.get("firstError", {})
            raise failure
        raise AcmeError(error["message"], error["code"])

    def begin(self) -> None:
        """Prepares for the next caller, by skipping old log records and any abandoned request."""
        if self.cluster is None:
            # Idle workers are replaced as needed, so their fate does not concern this request.
            self._log_start_ms = int(time.time() * 1000)
        if self._answered < self._requests:
            # A second Ctrl-C left a request unanswered. Discard its events first.
            self._exchange({"op": "interrupt"}, Display(shows_progress=False), None)

    def send(self, request: dict[str, Any]) -> int:
        """Sends a request without waiting for its answer, and returns its id."""
        self._requests += 1
        if request["op"] in MAP_REQUESTS:
            self._stores_results = request["options"].get("output") not in ("memory", "none")
        if (handlers := _handlers_for(request)) is not None:
            request = {**request, "handlers": handlers}
        self.tell({**request, **self._context(request["op"]), "id": self._requests})
        return self._requests

    def tell(self, line: dict[str, Any]) -> None:
        """Writes one line as it is. Unlike ``send``, it adds no id, so no answer is awaited."""
        text = json.dumps(line, allow_nan=False, default=_plain)
        assert self._process.stdin is not None
        with contextlib.suppress(BrokenPipeError):
            # The first line break ends a request that an interrupt has cut short.
            self._process.stdin.write(f"\n{text}\n".encode())
            self._process.stdin.flush()

    def _context(self, op: str) -> dict[str, Any]:
        """Returns the directory, variables and arguments that the server adopts for a request.

        A server with a cluster keeps running while this process's environment changes.
        """
        if op == "interrupt":
            return {}
        if op not in MAP_REQUESTS:
            # A pool must be able to end although its working directory was deleted.
            with contextlib.suppress(FileNotFoundError):
                return {"cwd": os.getcwd()}
            return {}
        now = inherited_variables()
        self._changed_names.update(name for name, _ in now.items() ^ self._first_variables.items())
        changes = {name: now.get(name) for name in self._changed_names}
        return {"cwd": os.getcwd(), "env": changes, "argv": _command_line()}

    def _exchange(
        self, request: dict[str, Any], display: Display, on_event: Callable[[Event], None] | None
    ) -> Event:
        number = self.send(request)
        self._pieces.clear()
        while True:
            for line in self.read(display):
                if line.get("id") == number:
                    return line
                if "event" in line and on_event is not None:
                    on_event(line)

    def read(self, display: Display) -> list[Event]:
        """Returns the answers and events that come within a moment, and shows the messages."""
        display.poll()
        with selectors.DefaultSelector() as selector:
            selector.register(self._answers, selectors.EVENT_READ)
            data = self._answers.read(READ_BYTES) if selector.select(POLL_SECONDS) else None
        events = _parsed(self._whole_lines(data or b""))
        # Show progress first, so that the closing messages of a map come below its bar.
        for event in events:
            kind = event.get("event")
            if kind == "value" or kind == "bytes":
                self._decode_parts(event)
            elif kind == "progress":
                display.update(event)
            elif event.get("id") == self._requests:
                self.cluster, self._answered = event["cluster"], self._requests
            elif event.get("protocol", PROTOCOL) != PROTOCOL:
                raise AcmeError(f"acme {event['version']} does not match acme_js: reinstall it")
        while said := os.pread(self._messages.fileno(), READ_BYTES, self._shown_bytes):
            self._shown_bytes += len(said)
            if text := with_log_as_text(self._decoder.decode(said), self._log_start_ms):
                display.log(text)
        if data == b"":
            code = self._process.wait()
            message = f"the acme process has ended unexpectedly ({code})"
            if self._stores_results:
                message += "; finished results are kept: run the map again to resume it"
            else:
                message += ", perhaps for lack of memory: run the program again"
            raise AcmeError(message, "SERVE_ENDED")
        return [event for event in events if event.get("event") not in ("progress", "bytes")]

    def _whole_lines(self, data: bytes) -> list[bytes]:
        *lines, rest = data.split(b"\n")
        if lines:
            lines[0], self._unread = b"".join([*self._unread, lines[0]]), []
        if rest:
            self._unread.append(rest)
        return lines

    def _decode_parts(self, event: Event) -> None:
        """Gives a ``value`` event its parts as bytes, with what ``bytes`` events have brought."""
        position = event["position"]
        if event["event"] == "bytes":
            start = self._pieces.setdefault((position, event["part"]), bytearray())
            start += binascii.a2b_base64(event["base64"])
            return
        parts = event["parts"] = list(map(binascii.a2b_base64, event["parts"]))
        for number in range(len(parts)) if self._pieces else ():
            if start := self._pieces.pop((position, number), bytearray()):
                start += parts[number]
                parts[number] = start


def _handlers_for(request: dict[str, Any]) -> dict[str, list[str]] | None:
    """Describes this program's log handlers, if they are to get the records of a map's calls."""
    if request["op"] not in ("compute", "grow", "resume") or request.get("detach"):
        return None
    line = request.get("map", {}).get("pickled", {}).get("line", {})
    return _records.handlers_for(line.get("output", False))


def rows_in(event: Event) -> list[dict[str, Any]]:
    """Returns the rows of a table that a ``rows`` event has."""
    rows: list[dict[str, Any]] = json.loads(f"[{event['text'][:-1]}]")
    return rows


def _parsed(lines: list[bytes]) -> list[Event]:
    """Parses all lines at once, which is several times quicker than each alone."""
    try:
        events: list[Event] = json.loads(b"[%b]" % b",".join(lines))
    except ValueError:
        # An interrupt may have lost a part of a line.
        return [event for line in lines for event in _parsed([line])] if len(lines) > 1 else []
    return [event for event in events if type(event) is dict]


def _command_line() -> list[str]:
    """A kernel's arguments name its connection file, which differs after each restart."""
    argv = [str(one) for one in sys.argv]
    is_kernel = re.search(r"kernel_launcher\.py$|ipykernel/__main__\.py$", "".join(argv[:1]))
    if is_kernel and any(one.endswith(".json") for one in argv):
        return argv[:1]
    return argv


def is_in_observed_call() -> bool:
    """Whether this process runs a map's call whose use of files is being recorded."""
    return RECORDS_VARIABLE in os.environ


def surroundings() -> list[Any]:
    """Returns the environment and limits that a new server and its workers would inherit."""
    names = ("RLIMIT_AS", "RLIMIT_CPU", "RLIMIT_NOFILE", "RLIMIT_STACK")
    inherited: list[Any] = [
        inherited_variables(),
        *(resource.getrlimit(vars(resource)[x]) for x in names),
    ]
    inherited.append(os.getpriority(os.PRIO_PROCESS, 0))
    with contextlib.suppress(OSError), open("/proc/self/status", "rb") as status:
        inherited += [line for line in status if line.startswith((b"Umask", b"Cpus_allowed"))]
    return inherited


def _plain(value: Any) -> Any:
    """Converts paths, NumPy values and ranges in options to JSON types."""
    if isinstance(value, os.PathLike):
        return os.fspath(value)
    return value.tolist() if hasattr(value, "tolist") else list(value)


def _end(process: subprocess.Popen[bytes], *files: IO[bytes] | socket.socket) -> None:
    assert process.stdin is not None
    # Processes that Python has forked may hold the pipe open, so closing it may not be enough.
    process.terminate()
    for file in (process.stdin, *files):
        with contextlib.suppress(OSError):
            file.close()
    with contextlib.suppress(subprocess.TimeoutExpired):
        process.wait(CLOSE_SECONDS)
