"""The map warns of a module that was edited after its import."""

import importlib
from pathlib import Path

# %% first kernel
Path("amplifier.py").write_text("def boost(x):\n    return x + x\n")
# %%
import amplifier  # noqa: E402


def work(x):
    return amplifier.boost(x)


inputs = [1, 2]
expected_warning = "amplifier"
# %% first kernel
Path("amplifier.py").write_text("def boost(x):\n    return sum([x, x])\n")
# %% use
work(1)
# %% change
Path("amplifier.py").write_text("def boost(x):\n    return x * 30\n")
importlib.reload(amplifier)
