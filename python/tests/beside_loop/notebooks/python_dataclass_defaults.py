"""A dataclass whose generated docstring contains the address of a default function."""

from collections.abc import Callable
from dataclasses import asdict, dataclass, field, replace


def rectify(x):
    return max(x, 0)


@dataclass
class Config:
    gain: float = 1.0
    activation: Callable = rectify
    layers: list = field(default_factory=lambda: [4, 2])


def work(config):
    return replace(config, gain=2).activation(config.gain), asdict(config)["layers"]


inputs = [Config(), Config(-1.0)]
# %% use
print(inputs, work(inputs[0]))
# %% change
inputs[1].activation = abs
