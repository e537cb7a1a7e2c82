"""An option of pandas decides the type of a column."""

import pandas as pd

pd.set_option("mode.string_storage", "python")


def work(name):
    names = pd.Series([name, None], dtype="string")
    return names.str.title(), names.dtype.storage


inputs = ["oak", "elm"]
# %% use
print(work("ash"))
# %% change
pd.set_option("mode.string_storage", "pyarrow")
