# Runs what Python programs have the scheduler run (`client.run_on_scheduler`): a process beside a
# scheduler that has no Python. Whatever a function starts lives on in here until the scheduler ends.
# Requests and replies are dask's own messages. Must not know who asks, nor how they travel.
import asyncio
import inspect
import os
import signal
import sys
import threading

# For what a function has started to end with this process.
END_SECONDS = 5


class NeedsScheduler(NotImplementedError, AttributeError):
    """No such thing here for `hasattr`, and an error of Python's own where it arrives."""

    def __reduce__(self):
        return NotImplementedError, self.args


class SchedulerHere:
    """What a function gets as `dask_scheduler`: a place for what it brings along.

    Handlers are answered from then on, extensions and attributes are kept. Tasks, workers and all
    else that dask's scheduler knows are not in this process.
    """

    def __init__(self, address, id):
        from distributed.core import AsyncTaskGroup

        self.address = address
        self.id = id
        self.handlers = {}
        self.extensions = {}
        self._ongoing_background_tasks = AsyncTaskGroup()

    def __getattr__(self, name):
        if name.startswith("__"):
            raise AttributeError(name)
        raise NeedsScheduler(
            f"dask_scheduler.{name} needs Python inside the scheduler, and this scheduler runs none: a "
            "function of run_on_scheduler has a process beside it, where dask_scheduler keeps "
            "extensions and handlers only. Read what you need with client.scheduler_info, who_has, "
            "processing, story or get_events, or run the function on the workers with client.run"
        )


def serve(wire):
    # Ctrl-C is for the scheduler, which ends this process.
    signal.signal(signal.SIGINT, lambda *_: None)
    try:
        import dask
        import distributed.worker
    except ImportError as error:
        wire.answer(b"", repr(error).encode())
        return
    version = "{}.{}".format(*sys.version_info)
    wire.answer(b"", b"", dask.__version__.encode(), version.encode())
    asyncio.run(run_all(wire))


async def run_all(wire):
    loop = asyncio.get_running_loop()
    ended = loop.create_future()
    address, id = map(bytes.decode, wire.receive())
    scheduler = SchedulerHere(address, id)
    running = set()

    def begin(number, files, frames):
        task = loop.create_task(answer(scheduler, files.decode(), frames))
        running.add(task)

        def done(task):
            running.discard(task)
            handlers = "\n".join(map(str, scheduler.handlers)).encode()
            wire.answer(number, handlers, *task.result())

        task.add_done_callback(done)

    def read():
        while (request := wire.receive()) is not None:
            loop.call_soon_threadsafe(begin, *request[:2], request[2:])
        # A thread or a blocked loop of a function's may keep this process from ending.
        threading.Thread(target=end_late, daemon=True).start()
        loop.call_soon_threadsafe(ended.set_result, None)

    threading.Thread(target=read, name="requests", daemon=True).start()
    await ended


def end_late():
    threading.Event().wait(END_SECONDS)
    os._exit(0)


async def answer(scheduler, files, frames):
    """The reply to one message, as dask's scheduler gives it."""
    from distributed import protocol
    from distributed.core import error_message

    serializers = None
    try:
        bring(files)
        message = protocol.loads(frames, deserialize=False)
        serializers = message.pop("serializers", None)
        message.pop("reply", None)
        message.pop("close", None)
        reply = await handle(scheduler, message.pop("op"), message)
    except Exception as error:
        reply = error_message(error, status="uncaught-error")
    try:
        return encoded(reply, serializers)
    except Exception as error:
        return encoded(error_message(error), None)


def encoded(reply, serializers):
    from distributed import protocol

    return protocol.dumps(reply, serializers=serializers, on_error="raise")


async def handle(scheduler, op, fields):
    if op == "run_function":
        return await run(scheduler, **fields)
    handler = scheduler.handlers.get(op)
    if handler is None:
        raise NotImplementedError(
            f"{op} is no longer available: the process that had its handler has ended"
        )
    # Dask passes the connection to a handler that asks for it. Older releases also took `stream`.
    takes_comm = next(iter(inspect.signature(handler).parameters), None) in ("comm", "stream")
    result = handler(None, **fields) if takes_comm else handler(**fields)
    return await result if inspect.isawaitable(result) else result


async def run(scheduler, function, args=(), kwargs=None, wait=True):
    import distributed.worker

    try:
        return await distributed.worker.run(
            scheduler, None, function=function, args=args, kwargs=kwargs, wait=wait
        )
    except AssertionError:
        raise
    except Exception as error:
        # What the function raises is in its reply: this one could not be read.
        raise RuntimeError(
            f"{sys.executable}, which runs functions beside the scheduler, cannot read this one "
            f"({type(error).__name__}: {error}): install there what your program imports, or name "
            "another Python: acme-scheduler --python EXECUTABLE"
        ) from error


brought = {}


def bring(files):
    """Modules that clients have uploaded: found here too, and read again when they have changed."""
    from distributed.utils import import_file

    for path in filter(None, files.split("\n")):
        changed = os.stat(path).st_mtime_ns
        if brought.get(path) != changed:
            brought[path] = changed
            folder = os.path.dirname(path)
            if folder not in sys.path:
                sys.path.append(folder)
            try:
                import_file(path)
            except Exception:
                # Whoever uploaded it has been told, and other programs' functions do not need it.
                pass
