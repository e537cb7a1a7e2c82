"""Calls load a model that the kernel saved, and save their own."""

import pickle
from pathlib import Path


class Model:
    def __init__(self, weight):
        self.weight = weight


def work(rate):
    start = pickle.loads(Path("start.pkl").read_bytes())
    checkpoint = Path(f"model-{rate}.pkl")
    checkpoint.write_bytes(pickle.dumps(Model(start.weight * rate)))
    return isinstance(start, Model), pickle.loads(checkpoint.read_bytes())


inputs = [2, 3]
# %% first kernel
Path("start.pkl").write_bytes(pickle.dumps(Model(1.0)))
# %% use
pickle.dumps(pickle.loads(Path("model-2.pkl").read_bytes()))
# %% change
Path("start.pkl").write_bytes(pickle.dumps(Model(1.5)))
