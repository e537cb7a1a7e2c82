"""A dataset is opened lazily, loaded by looking at it, and later rewritten."""

import numpy as np
import xarray as xr


def save(scale):
    values = np.arange(6.0).reshape(2, 3) * scale
    xr.Dataset({"salt": (("depth", "x"), values)}, {"depth": [0, 10]}).to_netcdf(
        "ocean.nc", engine="h5netcdf"
    )


# %% first kernel
save(1)
# %%
ocean = xr.open_dataset("ocean.nc", engine="h5netcdf")


def work(depth):
    return ocean["salt"].sel(depth=depth).mean()


inputs = [0, 10]
# %% use
print(ocean, work(0), ocean["salt"].values)
# %% change
ocean.close()
save(2)
ocean = xr.open_dataset("ocean.nc", engine="h5netcdf")
