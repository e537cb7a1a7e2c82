"""Transformers return data frames because of a global setting."""

import sklearn
from sklearn.datasets import load_wine
from sklearn.preprocessing import StandardScaler

sklearn.set_config(transform_output="pandas")
wine = load_wine(as_frame=True)


def work(column):
    return StandardScaler().fit_transform(wine.data[[column]].head())


inputs = ["alcohol", "ash"]
# %% use
print(work("hue"), wine.frame.describe())
# %% change
sklearn.set_config(transform_output="default")
