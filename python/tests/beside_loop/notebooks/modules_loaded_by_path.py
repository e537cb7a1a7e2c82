"""A settings file is loaded by its path, and then replaced by another."""

import importlib.util
from pathlib import Path

# %% first kernel
Path("sites").mkdir()
Path("sites/coast.py").write_text("ALTITUDE = 5\n")
Path("sites/alps.py").write_text("ALTITUDE = 2100\n")


# %%
def load(name):
    spec = importlib.util.spec_from_file_location("station", f"sites/{name}.py")
    module = importlib.util.module_from_spec(spec)
    spec.loader.exec_module(module)
    return module


station = load("coast")


def work(height):
    return station.ALTITUDE + height


inputs = [2, 10]
# %% use
work(0)
# %% change
station = load("alps")
