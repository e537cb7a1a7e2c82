"""CMA-ES, with a method of the library's own object as the function."""

from multiprocessing import Pool

import cma

if __name__ == "__main__":
    strategy = cma.CMAEvolutionStrategy(4 * [0.0], 0.5, {"seed": 7, "maxiter": 15, "verbose": -9})
    with Pool(2) as pool:
        while not strategy.stop():
            points = strategy.ask()
            jobs = [pool.apply_async(cma.ff.rosen, (one,)) for one in points]
            strategy.tell(points, [job.get(timeout=600) for job in jobs])
    print(strategy.result.xbest.tolist())
