"""Runs ``sleep`` once for each duration on a cluster of dask-jobqueue that adapts."""

import json
import subprocess
import sys
import time

from dask.distributed import Client
from dask_jobqueue import SLURMCluster


def call(seconds: int) -> None:
    subprocess.run(["sleep", str(seconds)], check=True)


def main() -> None:
    given = json.loads(sys.argv[1])
    start = time.perf_counter()
    scheduler = {"host": given["host"], "dashboard_address": None}
    options = {"log_directory": "dask-logs", "scheduler_options": scheduler}
    with SLURMCluster(cores=1, memory="300MB", **options) as cluster, Client(cluster) as client:
        cluster.adapt(maximum=given["workers"])
        client.gather(client.map(call, given["seconds"], pure=False))
    print("done", json.dumps({"elapsed": time.perf_counter() - start}))


if __name__ == "__main__":
    main()
