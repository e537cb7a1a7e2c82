"""pandas' groups, in calls that log through a manager's queue, as the logging cookbook has it."""

import logging
import logging.handlers
import multiprocessing
import sys
from multiprocessing import Pool

import pandas as pd


def log_to(queue):
    logging.getLogger().addHandler(logging.handlers.QueueHandler(queue))


def summary(group):
    name, rows = group
    logging.warning("group %s has %d rows", name, len(rows))
    return rows.assign(share=rows.value / rows.value.sum())


if __name__ == "__main__":
    frame = pd.DataFrame({"key": list("abcabcab"), "value": range(8)})
    with multiprocessing.Manager() as manager:
        queue = manager.Queue()
        listener = logging.handlers.QueueListener(queue, logging.StreamHandler(sys.stderr))
        listener.start()
        with Pool(2, log_to, (queue,)) as pool:
            print(pd.concat(pool.imap(summary, frame.groupby("key"))))
        listener.stop()
