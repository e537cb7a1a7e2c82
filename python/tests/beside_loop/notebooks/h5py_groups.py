"""Each call gets a group of an open file, and reads an attribute of that file."""

import h5py


def save(gain):
    with h5py.File("trials.h5", "w") as output:
        output.attrs["gain"] = gain
        output["first/counts"] = [1, 2]
        output["second/counts"] = [3, 5]


# %% first kernel
save(2)
# %%
file = h5py.File("trials.h5", "r")


def work(group):
    return group["counts"][:] * file.attrs["gain"]


inputs = list(file.values())
# %% use
file.visit(print)
work(inputs[0])
# %% change
file.close()
save(3)
file = h5py.File("trials.h5", "r")
inputs = list(file.values())
