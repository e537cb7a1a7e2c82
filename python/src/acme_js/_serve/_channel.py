"""Lets several threads share one connection to ``acme serve``, as an ``Executor`` needs.

A plain ``Connection`` reads only while a request waits. A ``Channel`` reads all the time, so that
results also arrive between requests.
"""

from __future__ import annotations

import queue
import threading
from collections.abc import Callable
from concurrent.futures import Future
from typing import Any

from acme_js._display import Display
from acme_js._errors import AcmeError
from acme_js._serve._connection import Connection, Event


class Channel:
    """Owns the connection until a request with ``is_last`` is answered, or the server ends.

    One thread reads, and another calls ``on_events``, since that handler may itself wait for an
    answer. If the server ends, the last event is ``lost``, with the ``error``.
    """

    def __init__(
        self, connection: Connection, display: Display, on_events: Callable[[list[Event]], None]
    ) -> None:
        self._connection, self._display = connection, display
        self._lock = threading.Lock()
        self._answers: dict[int, Future[Event]] = {}
        self._events: queue.SimpleQueue[list[Event] | None] = queue.SimpleQueue()
        self._last_id = 0
        self._error: AcmeError | None = None
        self._passer = threading.Thread(target=self._pass_on, args=[on_events], daemon=True)
        self._passer.start()
        threading.Thread(target=self._read, daemon=True).start()

    def tell(self, request: dict[str, Any]) -> None:
        """Sends a request that has no answer."""
        with self._lock:
            self._connection.tell(request)

    def ask(self, request: dict[str, Any], is_last: bool = False) -> tuple[int, Any]:
        """Returns the request's id and result. After the last, the connection is free again."""
        answer: Future[Event] = Future()
        with self._lock:
            if self._error is not None:
                raise self._error
            number = self._connection.send(request)
            self._answers[number] = answer
            self._last_id = number if is_last else 0
        line = answer.result()
        if "error" in line:
            raise AcmeError(line["error"]["message"], line["error"]["code"])
        return number, line["result"]

    def is_own_thread(self) -> bool:
        """Whether this thread handles the events."""
        return threading.current_thread() is self._passer

    def join(self) -> None:
        """Waits until all events have been handled."""
        if not self.is_own_thread():
            self._passer.join()

    def _read(self) -> None:
        try:
            while self._take(self._connection.read(self._display)):
                pass
        except AcmeError as error:
            with self._lock:
                self._error = error
                for answer in self._answers.values():
                    answer.set_exception(error)
            self._events.put([{"event": "lost", "error": error}])
        finally:
            self._events.put(None)

    def _take(self, lines: list[Event]) -> bool:
        """Returns whether more lines will come."""
        events, goes_on = [], True
        for line in lines:
            if "event" in line:
                events.append(line)
            elif "id" in line:
                with self._lock:
                    goes_on &= line["id"] != self._last_id
                    self._answers.pop(line["id"], Future()).set_result(line)
        if events:
            self._events.put(events)
        return goes_on

    def _pass_on(self, on_events: Callable[[list[Event]], None]) -> None:
        for events in iter(self._events.get, None):
            on_events(events)
            del events
