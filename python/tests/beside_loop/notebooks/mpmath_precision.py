"""mpmath's precision applies to its context, and to the functions and constants taken from it."""

from mpmath import mp, mpf, pi, quad, sqrt

mp.dps = 40


def work(n):
    return [str(one) for one in (sqrt(n), pi / n, mpf(1) / n, mp.exp(n), quad(sqrt, [0, n]))]


inputs = [3, 7]
# %% use
print(work(2))
# %% change
mp.dps = 60
