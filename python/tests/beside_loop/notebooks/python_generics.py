"""Generic classes, protocols and typed dictionaries."""

from typing import Generic, Protocol, TypedDict, TypeVar, get_type_hints, runtime_checkable

T = TypeVar("T")


@runtime_checkable
class HasLatest(Protocol):
    def latest(self): ...


class Buffer(Generic[T]):
    def __init__(self, items: list[T]):
        self.items = items

    def latest(self) -> T:
        return self.items[-1]


class Row(TypedDict):
    latest: object
    matches: bool


def work(buffer: Buffer[T]) -> Row:
    return Row(latest=buffer.latest(), matches=isinstance(buffer, HasLatest))


inputs = [Buffer[int]([1, 2]), Buffer[str](["a"])]
# %% use
print(work(Buffer[float]([0.5])), get_type_hints(Row), Buffer.__annotations__)
# %% change
inputs[0].items.append(3)
