"""Runs a call in a fresh copy of this process, and describes results for exact comparison.

Results are described and not pickled, so that the loop shares no mechanism with the map.
"""

import enum
import hashlib
import json
import os
import sys
import warnings
from collections.abc import Callable, Iterator
from typing import Any

#: The text of each part of a result by its path, or only the key "error".
Outcome = dict[str, str]


def summary(error: BaseException) -> str:
    text = " ".join(f"{type(error).__name__}: {error}".split())
    return text if len(text) <= 700 else f"{text[:350]} … {text[-350:]}"


def parts_of(value: Any) -> dict[str, Any] | None:
    """The contents of a container, or None for a value whose ``repr`` is exact."""
    library = type(value).__module__.partition(".")[0]
    if isinstance(value, dict):
        return {".keys": repr(list(value)), **{f"[{key!r}]": one for key, one in value.items()}}
    if isinstance(value, list | tuple):
        return {f"[{index}]": one for index, one in enumerate(value)}
    if isinstance(value, set | frozenset):
        return {".items": sorted(value, key=repr)}
    if library in ("numpy", "torch") and hasattr(value, "tolist"):
        text = repr(value.tolist())
        if len(text) > 100:
            text = f"{text[:60]}… {hashlib.sha256(text.encode()).hexdigest()[:16]}"
        return {".dtype": str(value.dtype), ".shape": str(value.shape), ".values": text}
    if library == "scipy" and hasattr(value, "toarray"):
        return {".toarray()": value.toarray()}
    if library == "pandas" and hasattr(value, "columns"):
        return {".columns": value.columns, ".items": dict(value.items())}
    if library == "pandas" and hasattr(value, "tolist"):
        names = ("dtype", "name", "names", "freq", "index")
        return {".values": value.tolist(), **{f".{n}": getattr(value, n, None) for n in names}}
    if library == "xarray":
        return {".to_dict()": value.to_dict(data="array")}
    if library == "__main__":
        is_same = getattr(sys.modules["__main__"], type(value).__name__, None) is type(value)
        has_state = hasattr(value, "__dict__") and not isinstance(value, enum.Enum)
        return {".has_kernel_class": is_same, ".state": vars(value) if has_state else repr(value)}
    return None


def describe(value: Any, path: str) -> Iterator[tuple[str, str]]:
    parts = parts_of(value)
    yield path, type(value).__name__ + (f" {value!r}" if parts is None else "")
    for step, part in (parts or {}).items():
        yield from describe(part, path + step)


def outcome_of(call: Callable[[], Any]) -> Outcome:
    try:
        return dict(describe(call(), "result"))
    except Exception as error:
        return {"error": summary(error)}


def in_fork(call: Callable[[], Any]) -> Outcome:
    if "jax" in sys.modules:
        # It would deadlock in a forked process. Its arrays are immutable, so no copy is needed.
        return outcome_of(call)
    reader, writer = os.pipe()
    pid = os.fork()
    if pid == 0:
        try:
            # The kernel's streams need threads, which a forked process does not have.
            sys.stdout = sys.stderr = open(os.devnull, "w")
            warnings.showwarning = lambda *_: None
            with open(writer, "w") as pipe:
                print(json.dumps(outcome_of(call)), file=pipe)
        finally:
            os._exit(0)
    os.close(writer)
    with open(reader) as pipe:
        line = pipe.readline()
    _, status = os.waitpid(pid, 0)
    return json.loads(line) if line else {"error": f"the process ended with status {status}"}


def difference(expected: Outcome, actual: Outcome) -> str:
    """Describes the first difference. Empty if there is none."""
    if "error" in actual:
        return actual["error"]
    for path in {**expected, **actual}:
        wanted, found = expected.get(path, "nothing"), actual.get(path, "nothing")
        if wanted != found:
            return f"{path} is {found:.120}, expected {wanted:.120}"
    return ""
