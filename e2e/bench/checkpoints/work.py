"""The work that both tools run: 130 steps of a second. Each step notes its job and its time."""

import os
import time

STEPS = 130


def advance(value: int) -> int:
    began = time.time()
    time.sleep(1)
    start = f"{os.environ['SLURM_JOB_ID']}.{os.getpid()}"
    with open("steps.log", "a") as file:
        file.write(f"{start} {began} {time.time()}\n")
    return (value * 31 + 7) % 1_000_003
