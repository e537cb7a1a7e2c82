"""An initializer registers an accessor of data frames."""

import pandas as pd


class Quality:
    limit = 2

    def __init__(self, frame):
        self.frame = frame

    def good(self):
        return self.frame[self.frame["noise"] < self.limit]


def register():
    pd.api.extensions.register_dataframe_accessor("quality")(Quality)


register()


def work(frame):
    return frame.quality.good()


inputs = [pd.DataFrame({"noise": [1, 2, n]}) for n in (0, 5)]
options = {"initializer": register}
# %% use
work(inputs[0])
# %% change
Quality.limit = 3
