"""Collections made of what the client has in its memory, which travels inside the graph."""

import dask.array as da
import dask.bag as db
import dask.dataframe as dd
import numpy as np
import pandas as pd
from frame import main

sides = {"small": 600, "full": 3_000}


def work(client, scale, report):
    side = sides[scale]
    numbers = np.random.default_rng(3).integers(0, 1_000, (side, side))
    table = pd.DataFrame(numbers.reshape(-1, 5), columns=list("abcde"))
    words = [str(number) * 10 for number in range(100 * side)]
    report.part("from_array", lambda: int(da.from_array(numbers, chunks=side // 6).sum().compute()))
    report.part("from_pandas", lambda: dd.from_pandas(table, 16).sum().compute().tolist())
    report.part("from_sequence", lambda: db.from_sequence(words, npartitions=20).map(len).sum().compute())


if __name__ == "__main__":
    main(work)
