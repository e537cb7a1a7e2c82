"""The body of a local class reads a variable of the notebook."""

THRESHOLD = 3


def work(n):
    class Detector:
        threshold = THRESHOLD

    return [x for x in range(n) if x > Detector.threshold]


inputs = [5, 7]
# %% use
work(4)
# %% change
THRESHOLD = 2
