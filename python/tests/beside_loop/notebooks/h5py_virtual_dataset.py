"""The calls read a virtual dataset, whose source file is later replaced."""

import h5py


def save(values):
    with h5py.File("raw.h5", "w") as output:
        output["counts"] = values


# %% first kernel
save([1, 2])
layout = h5py.VirtualLayout((2,), int)
layout[:] = h5py.VirtualSource("raw.h5", "counts", shape=(2,))
with h5py.File("all.h5", "w") as file:
    file.create_virtual_dataset("counts", layout)
# %%
file = h5py.File("all.h5", "r")


def work(at):
    return file["counts"][at]


inputs = [0, 1]
# %% use
work(0)
# %% change
save([3, 4])
