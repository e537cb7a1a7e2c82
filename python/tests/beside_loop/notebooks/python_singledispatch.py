"""Functions and methods that dispatch on the type of their argument."""

from functools import singledispatch, singledispatchmethod


class Trial:
    length = 7


@singledispatch
def size(value):
    return 1


@size.register
def _(value: Trial):
    return value.length


class Formatter:
    @singledispatchmethod
    def format(self, value):
        return "other"

    @format.register
    def _(self, value: str):
        return value.upper()


formatter = Formatter()


def work(value):
    return size(value), formatter.format(value)


inputs = [Trial(), "rest", 2.5]
# %% use
print([work(value) for value in inputs])
# %% change
size.register(str, len)
