"""Many small graphs, as a parameter sweep sends them: a submit or a compute for each setting."""

from dataclasses import dataclass
from pathlib import Path

import dask
import numpy as np
from distributed import as_completed
from frame import main

sizes = {
    "small": {"settings": 40, "steps": 1_000},
    "full": {"settings": 1_000, "steps": 500_000},
}


@dataclass
class Setting:
    rate: float
    folder: Path


def simulate(setting, steps=0):
    total = round(setting.rate * 1_000)
    for step in range(steps):
        total += step
    return total


def refill(client, settings, steps):
    """Four at a time: the next one is sent when one has ended."""
    running = as_completed([client.submit(simulate, one, steps) for one in settings[:4]], with_results=True)
    waiting, total = settings[4:], 0
    for _, result in running:
        total += result
        if waiting:
            running.add(client.submit(simulate, waiting.pop(), steps))
    return total


def work(client, scale, report):
    size = sizes[scale]
    settings = [Setting(rate, Path("runs")) for rate in np.linspace(0, 1, size["settings"])]
    lazy = [dask.delayed(abs)(dask.delayed(simulate)(one)) for one in settings[::2]]
    report.part("submit each", lambda: sum(client.gather([client.submit(simulate, one) for one in settings])))
    report.part("compute each", lambda: sum(client.gather([client.compute(one) for one in lazy])))
    report.part("refill", lambda: refill(client, settings[::6], size["steps"]))


if __name__ == "__main__":
    main(work)
