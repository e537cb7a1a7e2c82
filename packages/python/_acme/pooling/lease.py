"""Runs a "lease": one call of a map, within which this process makes many calls of a live pool.

The program sends those over the line, so that no scheduler works for each. ``messages.py`` has the
protocol. Start at ``PoolCalls.lease``.
"""

from __future__ import annotations

import marshal
import resource
import time
from collections.abc import Callable, Sequence
from typing import Any

from _acme.kernel import exceptions
from _acme.pickling import pickler
from _acme.pooling import messages, values
from _acme.pooling.messages import SentCopy
from _acme.randomness import generators
from _acme.serving import line
from _acme.storing import returned

#: After a shorter call, it is not worth asking whether a signal has cut it short.
BRIEF_SECONDS = 0.01

#: The variables that tell the calls of a lease apart.
_OF_CALL = ("ACME_TASK_ID", "ACME_SEED", "ACME_SEED31")


def call_seed(run_seed: int, call: int, bits: int) -> int:
    """The formula of ``seedOf``."""
    mask = (1 << bits) - 1
    mixed = ((run_seed ^ run_seed >> 15) * 0x2C1B3C6D ^ call) & mask
    mixed = (mixed ^ mixed >> 16) * 0x85EBCA6B & mask
    mixed = (mixed ^ mixed >> 13) * 0xC2B2AE35 & mask
    return mixed ^ mixed >> 16


class PoolCalls:
    """What a process keeps from one lease of a map to the next.

    ``calls`` is the ``Calls`` of ``serve.py``, and ``rules`` the ``pool`` of the map's description.
    """

    def __init__(self, calls: Any, rules: dict[str, Any]) -> None:
        assert line.current is not None
        self._calls, self._line, self._rules = calls, line.current, rules
        self._notebook = calls.notebook
        self._copy = SentCopy(-1, {}, [], {}, {})
        self._carried: dict[str, Any] = {}
        #: Whether the loaded layers are those of ``_copy``, and may serve the next call.
        self._has_state = False
        #: Whether all layers of ``_copy`` have been loaded.
        self._is_complete = False
        self._references = values.References(())
        self._has_made_calls = False
        self._environment = ""
        self._children = resource.getrusage(resource.RUSAGE_CHILDREN)

    def close(self) -> None:
        """Frees the loaded layers."""
        values.layers, self._references = (), values.References(())

    def lease(self, references: dict[str, str], environment: str) -> None:
        """Makes calls until the program or a changed file ends the lease."""
        number = int(references[messages.LEASE])
        words = iter(environment.split("\0"))
        others = (one for one in zip(words, words) if one[0] not in _OF_CALL)
        self._environment = "".join(f"{name}\0{value}\0" for name, value in others)
        self._has_made_calls = False
        self._line.tell(marshal.dumps((messages.OPENED, number)))
        try:
            while self._take(number, self._hear()):
                pass
        except BaseException:
            # The end of a process is reported without it, and only once its output is complete.
            if not self._calls.ending.has_begun:
                self._line.tell(marshal.dumps((messages.CLOSED, True)))
            raise
        self._line.tell(marshal.dumps((messages.CLOSED, False)))

    def _hear(self) -> bytes:
        ending = self._calls.ending
        users_handler = ending.suspend_users_handler()
        try:
            return self._line.hear()
        finally:
            ending.restore(users_handler)

    def _take(self, number: int, data: bytes) -> bool:
        """Carries out a message. Returns whether the lease goes on."""
        if not data:
            # A file that this process may have cached has changed.
            if self._rules["keepsProcess"]:
                self._has_state = False
                self._calls.reports.forget_peeked()
            else:
                self._line.retire()
            return False
        kind, lease, *rest = marshal.loads(data)
        if lease != number:
            return True
        if kind == messages.RECALL:
            self._line.tell(marshal.dumps((messages.RECALLED,)))
        elif kind == messages.END and rest[0]:
            self._line.retire()
        return self._run_chunk(*rest) if kind == messages.CHUNK else kind == messages.RECALL

    def _run_chunk(self, is_checked: bool, copy: Any, folder: str, calls: Sequence[Any]) -> bool:
        # The worker can tell whether a file has changed only once it knows that it was read.
        if is_checked and self._has_made_calls and self._calls.reports.has_new_reads():
            return False
        self._has_made_calls = True
        if copy is not None:
            self._adopt(SentCopy(*copy))
        self._carried = {"entries": self._copy.entries, "folder": folder}
        for call in calls:
            self._answer(*call)
            if call is not calls[-1] and self._line.has_mail():
                break
        return not self._rules["isSolo"]

    def _adopt(self, copy: SentCopy) -> None:
        if copy.lineage != self._copy.lineage:
            self._has_state = False
        self._copy = copy
        if copy.texts or copy.paths:
            finder = self._calls.finder
            finder.replace({**copy.texts, **finder.texts}, {**copy.paths, **finder.paths})
        self._is_complete = False

    def _answer(self, number: int, names: Sequence[str], sent: Any, is_fresh: bool) -> None:
        start = time.perf_counter()
        data: Any
        try:
            data = self._call(number, names, sent, is_fresh)
            kind = messages.PLAIN
            if not messages.is_plain(data):
                kind, data = messages.RETURNED, self._pickled(returned.pickle_or_path, data)
        except BaseException as error:
            if self._rules["isSolo"]:
                self._confirm(time.perf_counter() - start)
                self._pickled(exceptions.attach_pickle, error)
                # The map decides whether the call is tried again.
                raise
            kind, data = messages.RAISED, self._pickled(lambda one, _: exceptions.dumps(one), error)
        seconds = time.perf_counter() - start
        self._confirm(seconds)
        if digests := self._calls.streams.draws.take():
            self._line.tell(marshal.dumps((messages.DREW, digests)))
        self._line.tell(marshal.dumps((kind, seconds, data, number)))

    def _pickled(self, dump: Callable[[Any, str], Any], value: Any) -> Any:
        token = pickler.references.set(self._references)
        try:
            return dump(value, self._rules["resultsFolder"])
        finally:
            pickler.references.reset(token)

    def _confirm(self, seconds: float) -> None:
        """Ends the process if the call's outcome must not count."""
        ending = self._calls.ending
        if seconds > BRIEF_SECONDS:
            before, self._children = self._children, resource.getrusage(resource.RUSAGE_CHILDREN)
            ending.await_signal(seconds, before != self._children)
        line.flush()
        ending.confirm_outcome()

    def _call(self, number: int, names: Sequence[str], sent: Any, is_fresh: bool) -> Any:
        self._publish(number)
        self._calls.return_to_folder()
        streams, key = self._calls.streams, str(number)
        streams.begin_call(lambda: key)
        try:
            parents = self._load(is_fresh)
            folder = self._carried["folder"]
            if type(sent) is list:
                function, *args = [values.decoded(one, folder) for one in sent]
            else:
                (function, *args), own = values.decoded(sent, folder)
                parents = [*parents, *own]
            if parents:
                generators.start_streams(parents, key)
                streams.add_copies(parents)
            keywords = dict(zip(names, args[-len(names) :])) if names else {}
            del args[len(args) - len(names) :]
            return self._notebook.invoke(function, args, keywords, self._carried)
        finally:
            streams.end_call()

    def _load(self, is_fresh: bool) -> Sequence[Any]:
        """Gives ``__main__`` its variables. Returns the generators among them."""
        archive = self._notebook.archive
        is_continued = self._has_state and not is_fresh
        if not (is_continued and self._is_complete):
            # A load that fails leaves nothing to go on from.
            self._has_state = False
            if not is_continued:
                self.close()
            values.layers = archive.layers(self._carried, values.layers)
            self._references = values.References(values.layers)
            if not self._is_complete:
                self._calls.streams.add_names(self._copy.names)
            self._is_complete = True
            self._has_state = self._rules["keepsState"] and not is_fresh
        parents: Sequence[Any] = values.layers[-1].value["generators"]
        return parents

    def _publish(self, number: int) -> None:
        seed = self._rules["seed"]
        self._calls.variables.publish(
            f"ACME_TASK_ID\0{number}\0ACME_SEED\0{call_seed(seed, number, 32)}\0"
            f"ACME_SEED31\0{call_seed(seed, number, 31)}\0{self._environment}",
            is_in_place=True,
        )
