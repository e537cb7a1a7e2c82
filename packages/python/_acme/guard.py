# A worker loses its connection over a task that it cannot read; this fails the task instead.
import pickle

from dask.task_spec import Task


def read(key, data, buffers):
    try:
        return pickle.loads(data, buffers=buffers)
    except Exception as error:
        return Task(key, unreadable, error)


def unreadable(error):
    raise RuntimeError(
        f"Error during deserialization of the task graph: {error!r}. Give client and workers "
        "the same packages, and arguments that can be unpickled there."
    ) from error
