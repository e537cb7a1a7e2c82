"""The checks of test_loop.py, which run inside the kernel and write failures.json."""

import json
import os
from collections.abc import Callable, Iterator
from dataclasses import dataclass, field
from functools import partial
from pathlib import Path
from typing import Any

from loop_outcomes import Outcome, difference, in_fork, outcome_of, summary

from acme_js import AcmeError, ParallelMap, each, shared

#: The name of an object ("" for the whole map), and a message.
Failures = Iterator[tuple[str, str]]


@dataclass
class Study:
    """Calls that can run as a loop or as a map. Files pass its state on to the next kernel."""

    folder: str
    function: Callable[..., Any]
    #: For each call, the name under which its failures are reported.
    names: list[str]
    #: For each positional parameter, its values.
    columns: list[list[Any]]
    arguments: dict[str, Any] = field(default_factory=dict)
    options: dict[str, Any] = field(default_factory=dict)

    def loop(self) -> list[Outcome]:
        def call(*values: Any) -> Any:
            if "initializer" in self.options:
                self.options["initializer"](*self.options.get("initargs", ()))
            return self.function(*values, **self.arguments)

        return [in_fork(partial(call, *values)) for values in zip(*self.columns, strict=True)]

    def check_loop(self, check: str, outcomes: list[Outcome]) -> Failures:
        """Checks that the loop runs, and that exactly the change alters its results."""
        record = Path(f"{self.folder}-loop.json")
        if check == "results":
            record.write_text(json.dumps(outcomes))
        altered = set()
        first = json.loads(record.read_text())
        for name, before, now in zip(self.names, first, outcomes, strict=True):
            if "error" in now:
                yield name, f"the loop fails: {now['error']}"
            elif message := difference(before, now):
                altered.add(name)
                if check != "changed":
                    yield name, f"the loop differs once {check}: {message}"
        if check == "changed":
            for name in sorted(set(self.names) - altered):
                yield name, "the change does not alter the loop's results"

    def check_results(self, expected: list[Outcome]) -> Failures:
        pmap = self._compute()
        yield from self._compare(pmap, expected)

    def check_unchanged(self) -> Failures:
        before = self._file_times.read_text()
        ran = Path("ran.txt")
        ran.write_text("")
        _, refusal = self._compute_or_update()
        names = ran.read_text().splitlines()
        if not names and (refusal or self._file_times.read_text() != before):
            names = [self._label]
        for name in names:
            yield name, f"refused: {refusal}" if refusal else "computed again"

    def check_changed(self, expected: list[Outcome]) -> Failures:
        pmap, refusal = self._compute_or_update()
        if not refusal:
            yield self._label, "the map did not refuse"
        yield from self._compare(pmap, expected)

    def check_map(self, check: str, expected: list[Outcome]) -> Failures:
        try:
            if check == "results":
                yield from self.check_results(expected)
            elif not self._file_times.exists():
                return  # The first map raised, which has been reported.
            elif check == "changed":
                yield from self.check_changed(expected)
            else:
                yield from self.check_unchanged()
        except Exception as error:
            yield self._label, summary(error)

    @property
    def _label(self) -> str:
        return self.names[0] if len(self.names) == 1 else ""

    @property
    def _file_times(self) -> Path:
        return Path(f"{self.folder}-times.json")

    def _compute(self, **options: Any) -> ParallelMap:
        keywords = {name: shared(value) for name, value in self.arguments.items()}
        columns = map(each, self.columns)
        pmap = ParallelMap(self.function, *columns, **keywords, output_dir=self.folder, n_workers=1)
        # One object that fails must not hide the others of its family.
        options["on_error"] = "continue" if len(set(self.names)) > 1 else "throw"
        paths = pmap.compute(local=True, progress=False, **self.options, **options)
        # A notebook's function is mapped as written, so only its result files show that it ran.
        times = [os.stat(path).st_mtime_ns for path in paths if path and os.path.exists(path)]
        assert times, "the map has no result files"
        self._file_times.write_text(json.dumps(times))
        return pmap

    def _compute_or_update(self) -> tuple[ParallelMap, str]:
        """Returns the finished map, and the refusal's message if it needed an update."""
        try:
            return self._compute(), ""
        except AcmeError as error:
            if "update=True" not in str(error):
                raise
            return self._compute(update=True), summary(error)

    def _compare(self, pmap: ParallelMap, expected: list[Outcome]) -> Failures:
        results = pmap.results
        assert len(results) == len(expected), f"{len(results)} results of {len(expected)} calls"
        reported = set()
        for index, name in enumerate(self.names):
            message = difference(expected[index], outcome_of(partial(results.__getitem__, index)))
            if message and name not in reported:
                reported.add(name)
                yield name, message if name else f"call {index}: {message}"


def studies_of(cells: dict[str, Any]) -> list[Study]:
    if "evaluate_argument" in cells:
        names, objects = list(cells["objects"]), list(cells["objects"].values())
        return [
            Study("out", cells["evaluate_argument"], names, [names, objects]),
            # A single call, because each call would load the whole family.
            Study("captured", cells["evaluate_captured"], ["(captured)"], [[0]]),
        ]
    inputs = list(cells["inputs"])
    extras = {key: cells[key] for key in ("arguments", "options") if key in cells}
    return [Study("out", cells["work"], [""] * len(inputs), [inputs], **extras)]


def run_check(check: str, cells: dict[str, Any], loop_only: bool) -> None:
    failures = []
    for study in studies_of(cells):
        expected = []
        if loop_only or check in ("results", "changed"):
            expected = study.loop()
            failures += [("unsound", *one) for one in study.check_loop(check, expected)]
        if not loop_only:
            failures += [(check, *one) for one in study.check_map(check, expected)]
    Path("failures.json").write_text(json.dumps(list(dict.fromkeys(failures))))
