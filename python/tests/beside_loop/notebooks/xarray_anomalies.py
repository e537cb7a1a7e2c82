"""Monthly anomalies of a labelled array."""

import numpy as np
import xarray as xr

coords = {"time": xr.date_range("2023-01-01", periods=8, freq="10D"), "lat": [10, 50]}
air = xr.DataArray(np.arange(16.0).reshape(8, 2), coords, name="air", attrs={"units": "K"})


def work(lat):
    months = air.sel(lat=lat).groupby("time.month")
    return (months - months.mean()).assign_attrs(air.attrs)


inputs = [10, 50]
# %% use
print(air, work(10), air.time.dt.month, air.to_dataframe())
# %% change
air.attrs["units"] = "degC"
