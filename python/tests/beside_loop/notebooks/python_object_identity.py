"""Sentinels and instances keep their identity between arguments and variables."""

AUTO = object()


class Condition:
    def __init__(self, dose):
        self.dose = dose


control, treated = Condition(0), Condition(5)
sizes = {control: 12, treated: 9}


# %%
def work(condition, bins=AUTO, groups=None):
    return condition is control, bins is AUTO, groups is sizes, sizes[condition] * condition.dose


inputs = [control, treated]
arguments = {"bins": AUTO, "groups": sizes}
# %% use
work(treated)
# %% change
treated.dose = 6
