"""Calls get the logging level, which does not count as code."""

import logging

logging.basicConfig(level=logging.INFO)
log = logging.getLogger("study")
offset = 1


def work(x):
    log.info("subject %s", x)
    return x + offset, log.isEnabledFor(logging.INFO)


inputs = [1, 2]
# %% use
work(1)
logging.getLogger().setLevel(logging.DEBUG)
# %% change
offset = 2
