"""Calls run a module as it was imported, although it has been edited since."""

import importlib
from pathlib import Path

# %%
Path("amplifier.py").write_text("def boost(x):\n    return x + x\n")
# %%
import amplifier  # noqa: E402


def work(x):
    return amplifier.boost(x)


inputs = [1, 2]
# %%
Path("amplifier.py").write_text("def boost(x):\n    return sum([x, x, x])\n")
# %% use
work(1)
# %% change
Path("amplifier.py").write_text("def boost(x):\n    return x * 30\n")
importlib.reload(amplifier)
