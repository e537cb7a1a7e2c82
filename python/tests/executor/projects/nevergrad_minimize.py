"""nevergrad submits batches of candidates to an executor."""

from concurrent.futures import ProcessPoolExecutor

import nevergrad as ng


def distance(x, shift):
    return float(((x - shift) ** 2).sum())


if __name__ == "__main__":
    space = ng.p.Instrumentation(ng.p.Array(shape=(2,)), shift=0.5)
    space.random_state.seed(12)
    optimizer = ng.optimizers.RandomSearch(space, budget=40, num_workers=2)
    with ProcessPoolExecutor(max_workers=optimizer.num_workers) as executor:
        print(optimizer.minimize(distance, executor=executor, batch_mode=True).value)
