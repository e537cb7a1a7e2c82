"""Dask's local schedulers take an executor."""

from concurrent.futures import ProcessPoolExecutor

import dask
import dask.array as da
import dask.bag as db

if __name__ == "__main__":
    with ProcessPoolExecutor(2) as executor:
        with dask.config.set(scheduler=executor):
            x = da.arange(400, chunks=100).reshape(20, 20)
            print((x @ x.T).sum(axis=0).compute().tolist())
        with dask.config.set(scheduler="processes", pool=executor):
            print(db.range(20, npartitions=4).map(lambda x: x * x).sum().compute())
