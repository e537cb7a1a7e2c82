"""An initializer registers a CSV dialect, and its arguments count as code."""

import csv


def register(delimiter):
    csv.register_dialect("lab", delimiter=delimiter)


def work(line):
    return next(csv.reader([line], "lab"))


inputs = ["a;b|c", "d|e;f"]
options = {"initializer": register, "initargs": (";",)}
# %% use
register(";")
work("x;y")
# %% change
options["initargs"] = ("|",)
