import mne
import numpy as np
from compare import run

mne.set_log_level("WARNING")
info = mne.create_info(["Fz", "Cz", "Pz"], 100.0, "eeg")
raw = mne.io.RawArray(np.random.default_rng(0).normal(size=(3, 2000)), info)
mne.set_eeg_reference(raw, ["Cz"], copy=False)
run(lambda low: round(float(raw.copy().filter(low, 30).get_data().std()), 9), [1.0, 8.0])
