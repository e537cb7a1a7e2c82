"""A setting is assigned in a module which calls use indirectly."""

import importlib
from pathlib import Path

# %% first kernel
Path("limits.py").write_text("LOW = 0\nHIGH = 10\n")
Path("cleaning.py").write_text(
    "import limits\ndef clip(x):\n    return min(max(x, limits.LOW), limits.HIGH)\n"
)
# %%
import cleaning  # noqa: E402
import limits  # noqa: E402

limits.HIGH = 20
work = cleaning.clip
inputs = [-5, 15]
# %% use
work(1)
# %% change
Path("limits.py").write_text("LOW = -2\nHIGH = 10\n")
importlib.reload(limits)
