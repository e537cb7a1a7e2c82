"""Closures, partial functions, bound methods and decorated functions as inputs."""

import functools


def clipped(function):
    @functools.wraps(function)
    def wrapper(x):
        return min(function(x), 100)

    return wrapper


def power(exponent):
    return lambda x: x**exponent


@functools.cache
def fibonacci(n):
    return n if n < 2 else fibonacci(n - 1) + fibonacci(n - 2)


def work(function):
    return function(7) + fibonacci(10)


inputs = [clipped(power(2)), functools.partial(pow, 2), {7: 1}.get, fibonacci]
# %% use
fibonacci(20)
# %% change
inputs[0] = clipped(power(3))
