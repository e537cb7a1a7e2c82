"""An abstract class whose subclasses register themselves under a required keyword."""

from abc import ABC, abstractmethod

registry = []


class Window(ABC):
    def __init_subclass__(cls, *, name):
        super().__init_subclass__()
        registry.append((name, cls))

    @abstractmethod
    def weight(self, x): ...


class Box(Window, name="box"):
    def weight(self, x):
        return 1.0


class Ramp(Box, name="ramp"):
    def weight(self, x):
        return super().weight(x) - x


def work(x):
    return [(name, kind().weight(x)) for name, kind in registry]


inputs = [0.25, 0.5]
# %% use
print(work(0), isinstance(3, Window))


# %% change
class Flat(Box, name="flat"):
    pass
