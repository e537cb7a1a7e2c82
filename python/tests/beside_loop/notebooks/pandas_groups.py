"""Each call resamples one group of a grouped frame."""

import pandas as pd

sales = pd.DataFrame(
    {"shop": ["east", "west"] * 6, "units": range(12)},
    index=pd.date_range("2024-01-01", periods=12),
)
sales["price"] = 2.5
groups = sales.groupby("shop")


def work(shop):
    return groups.get_group(shop).resample("W").agg({"units": "sum", "price": "mean"})


inputs = sales["shop"].unique()
# %% use
print(sales.describe(), sales.loc["2024-01-03"], groups.size(), work("east"))
# %% change
sales.loc["2024-01-03", "units"] = 50
groups = sales.groupby("shop")
