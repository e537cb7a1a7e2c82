"""Writes a small resting-state study, so that the notebook needs no download.

The atlas has twelve regions in three networks, and the regions of a network share a signal. In
patients, that signal is weaker in the default mode network. Head motion adds a signal to all
voxels, which hides the networks unless it is regressed out. One scan has left and right swapped.
"""

from __future__ import annotations

from pathlib import Path

import nibabel as nib
import numpy as np
import pandas as pd

NETWORKS = np.repeat(["default", "motor", "visual"], 4)
GROUPS = {f"sub-{n:02}": "control" if n % 2 else "patient" for n in range(1, 13)}
FLIPPED_SUBJECT = "sub-05"
VOLUMES = 200

#: Each region is a cube of 4 × 4 × 4 voxels of 3 mm.
LABELS = np.kron(np.arange(1, 13).reshape(2, 3, 2), np.ones((4, 4, 4))).astype(np.int16)
AFFINE = np.diag([3.0, 3.0, 3.0, 1.0])


def write_study(folder: Path) -> None:
    """Writes the atlas, the tables of regions and participants, and every subject's files."""
    folder.mkdir()
    nib.save(nib.Nifti1Image(LABELS, AFFINE), folder / "atlas.nii.gz")
    names = [f"{network} {at % 4 + 1}" for at, network in enumerate(NETWORKS)]
    regions = pd.DataFrame({"name": names, "network": NETWORKS})
    regions.to_csv(folder / "atlas.tsv", sep="\t", index=False)
    participants = pd.DataFrame(GROUPS.items(), columns=["participant_id", "group"])
    participants.to_csv(folder / "participants.tsv", sep="\t", index=False)
    for subject in GROUPS:
        write_subject(folder, subject, flipped=subject == FLIPPED_SUBJECT)


def write_subject(folder: Path, subject: str, flipped: bool = False) -> None:
    """Writes a scan and its confounds. A subject's numbers are the same every time."""
    rng = np.random.default_rng(int(subject.removeprefix("sub-")))
    regions = rng.normal(size=(len(NETWORKS), VOLUMES))
    for network in np.unique(NETWORKS):
        is_weak = network == "default" and GROUPS[subject] == "patient"
        regions[NETWORKS == network] += (0.7 if is_weak else 1.2) * rng.normal(size=VOLUMES)
    motion = rng.normal(size=(VOLUMES, 3))
    noise = rng.normal(scale=2, size=(*LABELS.shape, VOLUMES))
    bold = (100 + regions[LABELS - 1] + motion.sum(axis=1) + noise).astype(np.float32)

    image = nib.Nifti1Image(bold[::-1] if flipped else bold, AFFINE)
    nib.save(image, folder / f"{subject}_bold.nii.gz")
    confounds = pd.DataFrame(motion, columns=["trans_x", "trans_y", "trans_z"])
    confounds.to_csv(folder / f"{subject}_confounds.tsv", sep="\t", index=False)
