"""``pmap.config``: the settings of a map, under the names of ACME's ``ACMEConfig``."""

from __future__ import annotations

import dataclasses
import os
from collections.abc import Callable, Mapping
from typing import Any


@dataclasses.dataclass(frozen=True)
class Config:
    """A read-only copy. To change a setting, pass it to ``ParallelMap`` or ``compute()``."""

    func: Callable[..., Any]
    n_calls: int
    results_container: str | None
    output_dir: str | None = None
    write_worker_results: bool = True
    write_pickle: bool = False
    single_file: bool = False
    result_shape: tuple[float, ...] | None = None
    result_dtype: Any = "float"
    stacking_dim: int | None = None
    n_workers: int | str = "auto"
    partition: str = "auto"
    mem_per_worker: str = "auto"
    setup_timeout: float | None = None
    setup_interactive: bool = True
    stop_client: bool | str = "auto"
    dryrun: bool = False
    verbose: bool | None = None
    logfile: bool | str | None = None
    cleanup_threshold_days: int | None = None

    @property
    def task_ids(self) -> list[int]:
        """The positions of the calls."""
        return list(range(self.n_calls))


def config_of(
    func: Callable[..., Any], count: int, container: str | None, options: Mapping[str, Any]
) -> Config:
    """Normalizes the folder, shape and type of the results as ACME does."""
    names = {field.name for field in dataclasses.fields(Config)}
    given = {name: options[name] for name in names & options.keys()}
    folder = given.pop("output_dir", None)
    if folder and given.get("write_worker_results", True):
        given["output_dir"] = os.path.abspath(os.path.expanduser(folder))
    if (shape := given.get("result_shape")) is not None:
        import numpy

        given["stacking_dim"] = shape.index(None)
        given["result_shape"] = tuple(count if size is None else size for size in shape)
        given["result_dtype"] = numpy.dtype(given.get("result_dtype", "float"))
    return Config(func, count, container, **given)
