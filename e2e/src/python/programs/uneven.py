"""Work that is hard to share out: tasks that take no time stand before, or among, those that do.

Those sleep, so that an idle worker is no gain for others on its machine.
"""

import time

import numpy as np
from dask import delayed
from frame import main

sizes = {
    "small": {"fits": 6, "values": 1_000},
    "full": {"fits": 100, "values": 1_000_000},
}


def load(name, values):
    return np.full(values, len(name), float)


def fit(*blocks):
    time.sleep(0.05)
    return int(sum(block[0] for block in blocks))


def fit_unless_known(number):
    return fit([number]) if number % 10 == 9 else number


def work(client, scale, report):
    fits, values = sizes[scale]["fits"], sizes[scale]["values"]

    def fit_all(blocks):
        names = [delayed(str)(number) for number in range(fits)]
        fitted = [delayed(fit)(*(delayed(load)(name, values) for _ in range(blocks))) for name in names]
        return delayed(sum)(fitted).compute()

    report.part("name, load, fit", lambda: fit_all(1))
    report.part("two loads for each", lambda: fit_all(2))
    report.part("every tenth is long", lambda: sum(client.gather(client.map(fit_unless_known, range(10 * fits)))))


if __name__ == "__main__":
    main(work)
