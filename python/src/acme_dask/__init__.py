"""acme's scheduler for Dask programs, with unmodified Dask clients and workers.

>>> from acme_dask import LocalCluster  # was: from distributed import LocalCluster
>>> from distributed import Client
>>> with LocalCluster(n_workers=2) as cluster, Client(cluster) as client:
...     client.submit(sum, [1, 2]).result()
3

The scheduler is part of this package, and needs Node: in this environment, on the PATH, or named
by ``ACME_NODE``.
"""

from acme_dask._command import SchedulerError
from acme_dask._local_cluster import LocalCluster
from acme_dask._scheduler import Scheduler

__all__ = ["LocalCluster", "Scheduler", "SchedulerError"]
