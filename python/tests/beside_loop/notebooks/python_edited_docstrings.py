"""Docstrings and comments are edited between two kernels."""


# %% first kernel
class Scale:
    """A scale."""

    factor = 2

    def apply(self, x):
        return x * self.factor


# %% second kernel
class Scale:  # noqa: F811
    """Converts readings to volts."""

    # From the data sheet.
    factor = 2

    def apply(self, x):
        """Converts one reading."""
        return x * self.factor


# %%
def work(x):
    return Scale().apply(x)


inputs = [1, 2]
# %% use
help(Scale)
# %% change
Scale.factor = 3
