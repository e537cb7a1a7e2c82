"""Each call builds the name of its subject's file and loads it. One file is later corrected."""

import numpy as np

# %% first kernel
for number in range(3):
    np.save(f"subject-{number}.npy", np.arange(4.0) * number)


# %%
def work(subject):
    return np.load(f"subject-{subject}.npy").mean()


inputs = [0, 1, 2]
# %% use
work(1)
# %% change
np.save("subject-1.npy", np.full(4, 100.0))
