import pandas as pd
from compare import run
from tqdm import tqdm

tqdm.pandas()
pd.set_option("display.max_rows", 5)


@pd.api.extensions.register_dataframe_accessor("geo")
class GeoAccessor:
    def __init__(self, frame):
        self._frame = frame

    @property
    def center(self):
        return float(self._frame.longitude.mean())


places = pd.DataFrame({"longitude": [0.0, 5.0, 10.0]})
run(lambda shift: places.progress_apply(lambda one: one + shift).geo.center, [0, 1])
