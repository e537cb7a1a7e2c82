"""A subclass of h5py's file applies a gain to what it reads."""

import h5py


class Recording(h5py.File):
    def __init__(self, path, gain):
        super().__init__(path, "r")
        self.gain = gain

    def __getitem__(self, name):
        found = super().__getitem__(name)
        return found[:] * self.gain if isinstance(found, h5py.Dataset) else found


# %% first kernel
with h5py.File("trials.h5", "w") as output:
    output.update(first=[1, 2], second=[3, 5])
# %%
recording = Recording("trials.h5", 2)


def work(name):
    return recording[name][:]


inputs = ["first", "second"]
# %% use
print(work("first"), recording.attrs, recording.mode)
# %% change
recording.gain = 3
