"""The least that the default options can cost: every matrix is written and synced twice.

Two processes make, checksum and store the matrices, one file each. The kernel then copies the files
into a single one. There is no scheduler, no HDF5 and no journal.
"""

import json
import os
import sys
import time
import zlib
from concurrent.futures import ProcessPoolExecutor
from functools import partial
from pathlib import Path

import numpy as np


def store(folder: Path, side: int, i: int) -> Path:
    matrix = np.full((side, side), float(i))
    zlib.crc32(matrix.data)
    path = folder / f"matrix_{i}"
    with path.open("wb") as file:
        file.write(matrix.data)
        file.flush()
        os.fsync(file.fileno())
    return path


def concatenate(paths: list[Path], target: Path) -> None:
    with target.open("wb") as whole:
        for path in paths:
            with path.open("rb") as part:
                left = path.stat().st_size
                while left > 0:
                    left -= os.copy_file_range(part.fileno(), whole.fileno(), left)
        os.fsync(whole.fileno())


def main() -> None:
    parameters = json.loads(sys.argv[1])
    calls, side, folder = parameters["calls"], parameters["side"], Path(parameters["folder"])
    container = folder / "container"
    with ProcessPoolExecutor(2) as pool:
        list(pool.map(abs, range(2)))
        print("ready", flush=True)
        sys.stdin.readline()
        start = time.perf_counter()
        concatenate(list(pool.map(partial(store, folder, side), range(calls))), container)
        milliseconds = (time.perf_counter() - start) * 1000
    assert np.memmap(container, np.float64, "r", shape=(calls, side, side))[-1, -1, -1] == calls - 1
    print("done " + json.dumps({"milliseconds": milliseconds}), flush=True)
    sys.stdin.readline()


if __name__ == "__main__":
    main()
