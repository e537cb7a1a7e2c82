"""One variable comes from a cell and one is made in the call, and they must not share an id."""

import cvxpy as cp

x = cp.Variable()
weight = 1


def work(target):
    y = cp.Variable()
    problem = cp.Problem(cp.Minimize(weight * (x - target) ** 2 + (y + target) ** 2 + x**2))
    return round(float(problem.solve()), 4)


inputs = [1.0, 2.0]
# %% use
cp.Variable(3)
# %% change
weight = 3
