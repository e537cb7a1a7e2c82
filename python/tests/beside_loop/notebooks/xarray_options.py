"""An option of xarray decides which labels a sum has."""

import xarray as xr

xr.set_options(arithmetic_join="outer")
heights = xr.DataArray([1.0, 2.0, 3.0], {"x": [0, 1, 2]})


def work(shift):
    return (heights + heights.assign_coords(x=heights.x + shift)).x.values


inputs = [1, 2]
# %% second kernel
xr.set_options(display_width=50)
# %% use
print(work(0))
# %% change
xr.set_options(arithmetic_join="left")
