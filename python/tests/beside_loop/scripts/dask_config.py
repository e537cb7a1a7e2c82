import dask
import dask.array as da
from compare import run

dask.config.set({"array.chunk-size": "1 kiB"})
with dask.config.set(scheduler="synchronous"):
    run(lambda n: (da.ones(n).chunks, dask.config.get("scheduler")), [200, 300])
