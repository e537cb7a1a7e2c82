import os
import pathlib

from acme import ParallelMap


def save(word, folder, taskID=None):
    pathlib.Path(folder, f"{taskID}.txt").write_text(word)
    return word


with ParallelMap(save, ["a", "b", "c"], os.getcwd(), write_worker_results=False) as pmap:
    returned = (
        pmap.compute(),
        {path.name: path.read_text() for path in pathlib.Path().glob("*.txt")},
    )
