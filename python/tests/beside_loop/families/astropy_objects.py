"""Quantities, coordinates, times, tables and models of astropy."""

import astropy.units as u
import numpy as np
from astropy import coordinates, cosmology, modeling, table, time, wcs
from astropy.utils.masked import Masked


def build_all(unit, step):
    lengths = np.array([1.0, 2.0]) * unit
    sky = wcs.WCS(naxis=2)
    sky.wcs.cdelt = [step, step]
    return {
        "Quantity": lengths.copy(),
        "composite unit": lengths / u.s,
        "Masked": Masked(lengths.copy(), [False, True]),
        "MaskedColumn": table.MaskedColumn([1.0, 2.0], mask=[False, True], unit=unit, name="x"),
        "Column": table.Column([1.0, 2.0], unit=unit, name="x"),
        "Table": table.Table({"x": lengths.copy()}),
        "QTable": table.QTable({"x": lengths.copy()}),
        "SkyCoord": coordinates.SkyCoord(23.5 * step * u.deg, 30.7 * u.deg),
        "frame": coordinates.FK5([10 * step] * u.deg, [20] * u.deg, equinox="J1975"),
        "Angle": coordinates.Angle(step, u.deg),
        "EarthLocation": coordinates.EarthLocation(8 * step * u.deg, 50 * u.deg),
        "Time": time.Time(58000 + step, format="mjd", scale="tai"),
        "TimeDelta": time.TimeDelta(step * u.day),
        "model": modeling.models.Gaussian1D(step, 0, 1),
        "cosmology": cosmology.FlatLambdaCDM(70 * step, 0.3),
        "WCS": sky,
    }


def evaluate(one):
    if isinstance(one, table.Table):
        one = one["x"]
    if isinstance(one, coordinates.SkyCoord):
        return [one.galactic.b.deg, one.dec.deg, one.cartesian.x.value]
    if isinstance(one, coordinates.FK5):
        return one.separation(coordinates.FK5(0 * u.deg, 0 * u.deg, equinox="J1975")).deg
    if isinstance(one, coordinates.EarthLocation):
        return one.lon.deg
    if isinstance(one, time.Time):
        return [one.tt.jd, one.iso]
    if isinstance(one, time.TimeDelta):
        return one.sec
    if isinstance(one, cosmology.FLRW):
        return one.luminosity_distance(1).value
    if isinstance(one, wcs.WCS):
        return one.wcs_pix2world([[1, 2]], 0)
    return one(0.5) if callable(one) else str(u.Quantity(one, subok=True).si)


objects = build_all(u.m, 1)
# %% use
for one in objects.values():
    evaluate(one)
    print(repr(one), getattr(one, "info", None))
# %% change
objects = build_all(u.km, 2)
