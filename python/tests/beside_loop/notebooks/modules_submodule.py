"""A submodule is reached through its package, and a module that no call uses is edited."""

import importlib
from pathlib import Path

# %% first kernel
Path("lab").mkdir()
Path("lab/__init__.py").touch()
Path("lab/filters.py").write_text("def smooth(x):\n    return x / 2\n")
Path("plots.py").write_text("COLOR = 'red'\n")
# %%
import lab.filters  # noqa: E402
import plots  # noqa: E402


def work(x):
    return lab.filters.smooth(x)


inputs = [1, 2]
# %% use
Path("plots.py").write_text("COLOR = 'green'\n")
importlib.reload(plots)
# %% change
Path("lab/filters.py").write_text("def smooth(x):\n    return x / 10\n")
importlib.reload(lab.filters)
