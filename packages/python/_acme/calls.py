"""One call of a map, which writes to a log of its own.

``run`` makes it. Calls may run at once in one process: what Python writes is told apart by thread;
what programs and libraries write to the output of the process belongs to the call that runs alone.
"""

import codecs
import concurrent.futures
import contextvars
import functools
import io
import json
import logging
import os
import resource
import select
import sys
import threading
import time

_current = contextvars.ContextVar("acme_call", default=None)
_running = []
_lock = threading.RLock()
#: Where the output of this process went before any call.
_own = {}
_forked = False


def run(call, rules, args, keywords):
    """Gives the kind of the value, the value, what is to be shown of the output, and the milliseconds."""
    index, attempt, *args = args
    output = Output(rules, index, attempt)
    start = time.perf_counter()
    children = resource.getrusage(resource.RUSAGE_CHILDREN)
    try:
        with output:
            kind, value = _evaluated(rules["stored"])(call(*args, **keywords), rules["form"])
        return [kind, value, output.shown, (time.perf_counter() - start) * 1000]
    except BaseException as error:
        # With the exception, as nothing else comes back of a task that fails.
        notes = [note for note in getattr(error, "__notes__", ()) if not note.startswith(_mark)]
        error.__notes__ = notes
        printed = _evaluated(rules["printed"])(error, ("<_acme_", "<frozen importlib"))
        error.__notes__ = [*notes, _mark + json.dumps([output.tail, output.shown, printed])]
        raise
    finally:
        # A signal to the whole job may have cut a child process short, and ends this worker next.
        if resource.getrusage(resource.RUSAGE_CHILDREN) != children:
            time.sleep(min((time.perf_counter() - start) * 0.05, 0.5))


_mark = "acme output: "


@functools.lru_cache
def _evaluated(expression):
    return eval(expression)


class Output:
    """What one call writes: its log, the end of that for a report, the beginning for a terminal."""

    def __init__(self, rules, index, attempt):
        self._rules = rules
        self._name = f"{rules['name']}_{index}.log"
        self._heading = f"--- attempt {attempt} ---\n" if attempt > 1 else ""
        self._lock = threading.RLock()
        self._file = None
        self._room = rules["bytes"]
        self._decoder = codecs.getincrementaldecoder("utf-8")("replace")
        self.tail = ""
        self.shown = ""

    def __enter__(self):
        _take_streams()
        self._pipe, self.end = os.pipe()
        os.set_blocking(self._pipe, False)
        _flush()
        with _lock:
            _running.append(self)
            _aim()
        self._token = _current.set(self)
        threading.Thread(target=self._read, name="acme-output", daemon=True).start()
        return self

    def __exit__(self, *_):
        _current.reset(self._token)
        _flush()
        with _lock:
            _running.remove(self)
            _aim()
        with self._lock:
            os.close(self.end)
            self._drain()
            self._rules = None
            if self._file is not None:
                os.close(self._file)

    def write(self, data):
        """False if the call is over."""
        with self._lock:
            if self._rules is None:
                return False
            # What a program wrote before comes first.
            self._drain()
            self._keep(data)
            return True

    def _read(self):
        # For as long as somebody can write there, who may outlive the call.
        poll = select.poll()
        poll.register(self._pipe, select.POLLIN)
        more = True
        while more:
            poll.poll()
            with self._lock:
                more = self._drain()
        os.close(self._pipe)

    def _drain(self):
        try:
            while data := os.read(self._pipe, 65536):
                self._keep(data)
            return False
        except BlockingIOError:
            return True

    def _keep(self, data):
        rules = self._rules
        if rules is None:
            return
        text = self._decoder.decode(data)
        self.tail = (self.tail + text)[-rules["tail"] :]
        if len(self.shown) < rules["shown"]:
            self.shown = (self.shown + text)[: rules["shown"]]
        if rules["logs"] is None or self._room <= 0:
            return
        self._room -= len(data)
        if self._room <= 0:
            data = f"… more than {rules['bytes']} bytes are not kept\n".encode()
        try:
            if self._file is None:
                self._file = _opened(rules["logs"], self._name)
                data = self._heading.encode() + data
            # At once, so that it is there when the process dies in the next line.
            os.write(self._file, data)
        except OSError:
            # A full disk is told by the result that cannot be written; a log is no reason to fail.
            self._room = 0


def _opened(folder, name):
    # A worker that does not see the folder of the run is not to make another.
    if os.path.isdir(os.path.dirname(folder)):
        os.makedirs(folder, exist_ok=True)
    return os.open(os.path.join(folder, name), os.O_WRONLY | os.O_CREAT | os.O_APPEND, 0o666)


def _aim():
    for fd, own in _own.items():
        os.dup2(_running[0].end if len(_running) == 1 else own, fd)


def _flush():
    # Others may have taken hold of them before there was any call.
    for stream in (sys.__stdout__, sys.__stderr__):
        if stream is not None:
            stream.flush()


class Bytes(io.RawIOBase):
    def __init__(self, fd, stream):
        self._fd = fd
        self._stream = stream

    def writable(self):
        return True

    def fileno(self):
        return self._fd

    def write(self, data):
        data = bytes(data)
        if _forked:
            return os.write(self._fd, data)
        call = _current.get()
        if call is None and len(_running) == 1:
            call = _running[0]
        if call is None or not call.write(data):
            self._stream.write(data.decode(errors="replace"))
            self._stream.flush()
        return len(data)


class Text(io.TextIOBase):
    """``sys.stdout`` or ``sys.stderr`` of all threads."""

    encoding = "utf-8"
    errors = "backslashreplace"

    def __init__(self, fd, stream):
        self.buffer = Bytes(fd, stream)

    def writable(self):
        return True

    def fileno(self):
        return self.buffer.fileno()

    def write(self, text):
        self.buffer.write(text.encode(self.encoding, self.errors))
        return len(text)


def _take_streams():
    with _lock:
        if _own:
            return
        _own.update({fd: os.dup(fd) for fd in (1, 2)})
        before = {id(sys.stdout): 1, id(sys.stderr): 2}
        sys.stdout, sys.stderr = Text(1, sys.stdout), Text(2, sys.stderr)
        ours = {1: sys.stdout, 2: sys.stderr}
        for name in (None, *logging.root.manager.loggerDict):
            # What the worker has to say is no output of a call.
            is_worker = str(name).partition(".")[0] in ("distributed", "dask", "tornado", "bokeh")
            for handler in logging.getLogger(name).handlers:
                fd = before.get(id(getattr(handler, "stream", None)))
                if fd is not None:
                    own = os.fdopen(os.dup(_own[fd]), "w", 1) if is_worker else ours[fd]
                    handler.setStream(own)
        os.register_at_fork(after_in_child=_after_fork)
        threading.Thread.start = _passing_on(threading.Thread.start)
        pool = concurrent.futures.ThreadPoolExecutor
        pool.submit = _passing_to_pool(pool.submit)


def _after_fork():
    # The parent reads what comes through the pipe; locks may be held by threads that are not here.
    global _forked
    _forked = True


def _within(call, function, /, *args, **keywords):
    token = _current.set(call)
    try:
        return function(*args, **keywords)
    finally:
        _current.reset(token)


def _passing_on(start):
    """A thread that a call starts writes to the log of that call."""

    @functools.wraps(start)
    def started(thread):
        call = _current.get()
        if call is not None:
            thread.run = functools.partial(_within, call, thread.run)
        return start(thread)

    return started


def _passing_to_pool(submit):
    @functools.wraps(submit)
    def submitted(pool, function, /, *args, **keywords):
        call = _current.get()
        if call is not None:
            function = functools.partial(_within, call, function)
        return submit(pool, function, *args, **keywords)

    return submitted
