"""adaptive's runner checks the executor's class, and asks for its size."""

from concurrent.futures import ProcessPoolExecutor

import adaptive


def peak(x, width=0.1):
    return x + width**2 / (width**2 + x**2)


if __name__ == "__main__":
    # With one task at a time, the chosen points do not depend on which call ends first.
    learner = adaptive.Learner1D(peak, bounds=(-1, 1))
    adaptive.BlockingRunner(learner, npoints_goal=30, executor=ProcessPoolExecutor(2), ntasks=1)
    print(sorted(learner.data.items()))
    learner = adaptive.SequenceLearner(peak, [x / 10 for x in range(20)])
    adaptive.BlockingRunner(learner, executor=ProcessPoolExecutor(2))
    print(learner.result())
