"""Operators and states of QuTiP, which remember whether they are Hermitian and unitary."""

import qutip


def build_all(rate):
    lower = qutip.destroy(3)
    return {
        "operator": rate * lower.dag() * lower + lower + lower.dag(),
        "dense": qutip.Qobj([[rate, 1], [1, 0]]),
        "state": qutip.coherent_dm(3, rate),
    }


def evaluate(one):
    return [one.eigenenergies(), one.isherm, one.isunitary]


objects = build_all(1.0)
# %% use
for one in objects.values():
    evaluate(one)
    repr(one)
# %% change
objects = build_all(0.5)
