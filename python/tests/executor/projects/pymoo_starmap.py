"""pymoo evaluates an elementwise problem through the pool's starmap."""

from multiprocessing import Pool

from pymoo.algorithms.soo.nonconvex.ga import GA
from pymoo.core.problem import ElementwiseProblem
from pymoo.optimize import minimize
from pymoo.parallelization.starmap import StarmapParallelization


class Sphere(ElementwiseProblem):
    def __init__(self, **options):
        super().__init__(n_var=5, n_obj=1, xl=-5, xu=5, **options)

    def _evaluate(self, x, out, *args, **options):
        out["F"] = (x**2).sum()


if __name__ == "__main__":
    pool = Pool(2)
    problem = Sphere(elementwise_runner=StarmapParallelization(pool.starmap))
    found = minimize(problem, GA(pop_size=20), ("n_gen", 8), seed=1, verbose=True)
    pool.close()
    print(found.X.tolist(), found.F.tolist())
