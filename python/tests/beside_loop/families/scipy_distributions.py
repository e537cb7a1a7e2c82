"""Every univariate distribution of SciPy, frozen with its example shapes, and the multivariate."""

import numpy as np
from scipy import stats
from scipy.stats._distr_params import distcont, distdiscrete


def multivariate(n):
    matrix = np.array([[n, 0.5], [0.5, 1]])
    return {
        "dirichlet": ([1, n],),
        "dirichlet_multinomial": ([1, n], 5),
        "invwishart": (4, matrix),
        "matrix_normal": (matrix,),
        "matrix_t": (matrix,),
        "multinomial": (n, [0.3, 0.7]),
        "multivariate_hypergeom": ([5, 6], n),
        "multivariate_normal": ([0, 1], matrix),
        "multivariate_t": ([0, 1], matrix),
        "normal_inverse_gamma": (n,),
        "ortho_group": (n,),
        "random_correlation": ([n / 4, 2 - n / 4],),
        "random_table": ([n, 4], [4, n]),
        "special_ortho_group": (n,),
        "uniform_direction": (n,),
        "unitary_group": (n,),
        "vonmises_fisher": ([0, 1], n),
        "wishart": (4, matrix),
    }


def freeze_all(shift):
    shapes = dict([*distcont, *distdiscrete])
    frozen = {
        name: one(*shapes[name], loc=shift)
        for name, one in sorted(vars(stats).items())
        if isinstance(one, stats.rv_continuous | stats.rv_discrete)
    }
    for name, parameters in multivariate(2 + shift).items():
        frozen[name] = getattr(stats, name)(*parameters)
    frozen["rv_histogram"] = stats.rv_histogram(([1, 3], [0, 1, 2]))(loc=shift)
    frozen["rv_discrete"] = stats.rv_discrete(values=([0, 2], [0.4, 0.6]))(loc=shift)
    frozen["Normal"] = stats.Normal(mu=shift, sigma=2)
    frozen["Uniform"] = stats.Uniform(a=shift, b=4)
    return frozen


def evaluate(one):
    found = {}
    if hasattr(one, "support"):
        found.update(support=one.support(), cdf=one.cdf([0.5, 2]))
    if hasattr(one, "rvs"):
        found["sample"] = one.rvs(random_state=0)
    return found or {"mean": one.mean()}


objects = freeze_all(0)
assert len(objects) >= 140, len(objects)
# %% use
for one in objects.values():
    evaluate(one)
    repr(one)
# %% change
objects = freeze_all(1)
