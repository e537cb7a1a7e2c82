"""Quantities and units of pint's default registry."""

import numpy as np
import pint


def build_all(unit):
    return {
        "number": pint.Quantity(2.0, unit),
        "array": pint.Quantity(np.array([1.0, 2.0]), unit),
        "composite": pint.Quantity(3, f"{unit} / s ** 2"),
        "unit": pint.Unit(unit),
    }


def evaluate(one):
    return (1 * one).to_base_units().magnitude


objects = build_all("m")
# %% use
for one in objects.values():
    evaluate(one)
    print(one, one.dimensionality, hash(getattr(one, "units", one)))
# %% change
objects = build_all("km")
