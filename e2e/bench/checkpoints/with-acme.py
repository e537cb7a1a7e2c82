import pickle
from pathlib import Path

from work import STEPS, advance

from acme_js import ParallelMap


def train(seed: int) -> int:
    saved = Path(f"state-{seed}")
    step, value = pickle.loads(saved.read_bytes()) if saved.exists() else (0, seed)
    while step < STEPS:
        step, value = step + 1, advance(value)
        saved.with_suffix(".new").write_bytes(pickle.dumps((step, value)))
        saved.with_suffix(".new").replace(saved)
    return value


pmap = ParallelMap(train, [5])
pmap.compute(walltime="0:01:00", checkpoints=True)
print(pmap.results[0])
