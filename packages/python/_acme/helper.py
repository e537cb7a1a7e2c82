# Unfolds graphs in a process beside the scheduler, while no Python worker is connected, by means of
# materialize.py. Must not know who asks, nor how answers travel.
import sys

# A process that has grown larger than this ends after an answer; the next request starts another.
MEMORY_BYTES = 4 << 30


def serve(wire, materialize, hollow, user_code):
    msgpack = materialize.msgpack
    wire.answer(msgpack.packb({"versions": versions()}))
    code = user_code.UserCode()
    sys.meta_path.insert(0, code)
    while (request := wire.receive()) is not None:
        about, *frames = request
        question = msgpack.unpackb(about)
        code.workers_since = question.pop("workersSince", None)
        code.uploads = question.pop("uploads", None)
        if "token" not in question and code.is_stale():
            # An answer without pieces asks for a new process.
            wire.write(materialize.join([]))
            continue
        try:
            answer = materialize.reply(hollow.Hollow, frames, **question)
        except user_code.ChangedModule as changed:
            answer = materialize.join([msgpack.packb(materialize.failure(ImportError(str(changed))))])
            if "counts" in question:
                answer = materialize.join([answer])
        wire.write(answer)
        if not materialize.unfoldings and memory() > MEMORY_BYTES:
            return


def versions():
    import cloudpickle
    import dask
    import distributed

    return {
        "python": ".".join(map(str, sys.version_info[:3])),
        "dask": dask.__version__,
        "distributed": distributed.__version__,
        "cloudpickle": cloudpickle.__version__,
    }


def memory():
    import resource

    return resource.getrusage(resource.RUSAGE_SELF).ru_maxrss * 1024
