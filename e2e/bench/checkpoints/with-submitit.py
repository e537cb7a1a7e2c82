import pickle
from pathlib import Path

import submitit
from work import STEPS, advance


class Train(submitit.helpers.Checkpointable):
    def __call__(self, seed: int) -> int:
        saved = Path(f"state-{seed}")
        step, value = pickle.loads(saved.read_bytes()) if saved.exists() else (0, seed)
        while step < STEPS:
            step, value = step + 1, advance(value)
            saved.with_suffix(".new").write_bytes(pickle.dumps((step, value)))
            saved.with_suffix(".new").replace(saved)
        return value


executor = submitit.AutoExecutor(folder="jobs", slurm_max_num_timeout=20)
executor.update_parameters(timeout_min=1, slurm_signal_delay_s=15)
print(executor.submit(Train(), 5).result())
