# Unfolds graphs in a process beside the scheduler, while no Python worker is connected, by means of
# materialize.py. Must not know who asks, nor how answers travel.
import sys

# A process that has grown larger than this ends after an answer; the next request starts another.
MEMORY_BYTES = 4 << 30


def serve(wire, materialize, hollow):
    msgpack = materialize.msgpack
    wire.answer(msgpack.packb({"versions": versions()}))
    while (request := wire.receive()) is not None:
        about, *frames = request
        wire.write(materialize.reply(hollow.Hollow, frames, **msgpack.unpackb(about)))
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
