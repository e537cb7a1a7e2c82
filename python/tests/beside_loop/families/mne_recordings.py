"""Recordings, epochs and averages of MNE, whose sampling rate is corrected."""

import mne
import numpy as np

mne.set_log_level("ERROR")


def build_all(rate):
    info = mne.create_info(["Fz", "Cz"], rate, "eeg")
    signal = np.random.default_rng(0).normal(size=(2, 400))
    raw = mne.io.RawArray(signal, info)
    raw.set_annotations(mne.Annotations([0.5], [0.1], ["blink"]))
    events = np.array([[100, 0, 1], [200, 0, 2]])
    epochs = mne.Epochs(raw.copy(), events, tmin=-0.1, tmax=0.2, preload=True)
    return {"Info": info.copy(), "Raw": raw, "Epochs": epochs, "Evoked": epochs.average()}


def evaluate(one):
    if isinstance(one, mne.Info):
        return one["sfreq"]
    return [one.times[-1], one.get_data().sum(), one.compute_psd().freqs[-1]]


objects = build_all(100.0)
# %% use
for one in objects.values():
    evaluate(one)
    repr(one)
# %% change
objects = build_all(200.0)
