"""Python compiles calls of a module's functions differently if it sees the import."""

# %% script
import math

GRAVITY = 9.81


def work(length):
    return math.tau * math.sqrt(length / GRAVITY)


inputs = [0.5, 2.0]
# %% use
work(1)
# %% change
GRAVITY = 1.62
