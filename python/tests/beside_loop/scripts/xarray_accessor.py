import xarray as xr
from compare import run

xr.set_options(keep_attrs=False, display_style="text")


@xr.register_dataarray_accessor("stats")
class Stats:
    def __init__(self, array):
        self._array = array

    def spread(self):
        return float(self._array.max() - self._array.min())


air = xr.DataArray([1.0, 4.0], attrs={"units": "K"})
run(lambda k: ((k * air).stats.spread(), air.mean().attrs), [1, 2])
