"""A pool's use of ``acme serve``: the connection, the folders of large values, and Ctrl-C."""

from __future__ import annotations

import binascii
import contextlib
import functools
import os
import sys
from collections.abc import Callable
from typing import Any

from acme_js._clusters import connected
from acme_js._display import Display
from acme_js._errors import AcmeError
from acme_js._futures._buffer_files import BufferFiles
from acme_js._futures._interrupts import forwarding_interrupts
from acme_js._options import for_node
from acme_js._pickling._archive_stores import MemoryArchive
from acme_js._serve._channel import Channel
from acme_js._serve._connection import Event
from acme_js._serve._lines import Handler, Lines
from acme_js._sharing import Sharing

#: Pickles of this size reach the workers through files. The workers of a cluster on other
#: machines may not see those, so they are sent all that fits into a message.
SENT_BYTES, SENT_TO_CLUSTER_BYTES = 2**20, 2**26


class Server:
    """Connects when it is first needed. ``options`` are the keywords of a map.

    ``on_events`` gets the events of the pool's maps, and ``handler`` the messages of their lines.
    """

    lines: Lines

    def __init__(
        self,
        options: dict[str, Any],
        display: Display,
        on_events: Callable[[list[Event]], None],
        handler: Handler | None = None,
    ) -> None:
        self._display, self._on_events, self._handler = display, on_events, handler
        self.options = {"python": sys.executable, **for_node(options)}
        self.options |= {"onError": "continue", "keepsJobs": True}
        folder = self.options.pop("outputDir", None)
        folder = folder and os.path.abspath(os.path.expanduser(folder))
        #: Takes what is to be undone at the end.
        self.ending = contextlib.ExitStack()
        #: To be active whenever something is pickled for the pool.
        self.sharing = Sharing(bool(folder), self._is_local)
        self.ending.callback(self.sharing.close)
        self._channel: Channel | None = None
        #: Whether the workers are those of a cluster that other machines may have joined.
        self._has_remote_cluster = False
        self.buffers = BufferFiles(self._is_local, lambda wish: self.place(**wish), folder)

    @property
    def is_connected(self) -> bool:
        return self._channel is not None

    @property
    def sent_bytes(self) -> int:
        return SENT_TO_CLUSTER_BYTES if self._has_remote_cluster else SENT_BYTES

    def connect(self) -> Channel:
        if self._channel is None:
            connection = self.ending.enter_context(connected("compute", self.options))
            display = self.ending.enter_context(self._display)
            connection.begin()
            self.lines = connection.lines
            self.lines.attach(self._handler)
            self.ending.callback(self.lines.detach)
            self.ending.enter_context(forwarding_interrupts(self.lines))
            address = str(connection.cluster or self.options.get("client") or "")
            self._has_remote_cluster = bool(address) and "://127.0.0.1:" not in address
            self._channel = Channel(connection, display, self._on_events)
        return self._channel

    def tell(self, request: dict[str, Any]) -> None:
        """Sends a request that has no answer, unless there is no connection."""
        if (channel := self._channel) is not None:
            channel.tell(request)

    def signal(self, number: int) -> None:
        """Sends a signal to the pool's processes."""
        if self._channel is not None:
            self.lines.signal(number)

    def ask(self, request: dict[str, Any]) -> Any:
        return self.connect().ask(request)[1]

    def place(self, function: str = "", **wish: Any) -> Any:
        """Asks for a folder in which to store pickles."""
        return self.ask({"op": "place", "function": function, "isHeld": True, **wish})

    def grow(self, request: dict[str, Any], options: dict[str, Any], has_output: bool) -> int:
        """Begins a growing map, and returns its id."""
        request["pickled"]["line"] = {"output": has_output}
        whole = {"op": "grow", "map": request, "options": {**self.options, **options}}
        return self.connect().ask(whole)[0]

    def close(self, is_lost: bool) -> None:
        """Ends the maps, and waits until their processes have finished."""
        with self.ending:
            channel = self._channel
            if channel is not None and not is_lost:
                channel.ask({"op": "endMaps"}, is_last=True)
                channel.join()
                self.lines.wait_closed()
            self._channel = None

    def hand_over(self, archive: MemoryArchive) -> dict[str, Any]:
        """Makes the archive of a map that stores nothing available to workers, and locates it."""
        zipped, name = archive.zipped(), f"{os.urandom(16).hex()}.zip"
        where: dict[str, Any] = {"files": [name]}
        if len(zipped) >= self.sent_bytes:
            archive.buffers[name] = memoryview(zipped)
        else:
            where = {"files": [], "archive": binascii.b2a_base64(zipped, newline=False).decode()}
        self.buffers.hold(list(archive.buffers), archive.buffers)
        return {**where, "folder": self.buffers.folder, "resultsFolder": self._results_folder}

    def _is_local(self) -> bool:
        """Whether all calls run on this machine."""
        self.connect()
        if self.options.get("local") or self._has_remote_cluster:
            return bool(self.options.get("local"))
        return bool(self.ask({"op": "isLocal", "options": self.options}))

    @functools.cached_property
    def _results_folder(self) -> str:
        """Where workers leave large results. One that cannot write there sends them instead."""
        with contextlib.suppress(AcmeError):
            return self.buffers.new_folder()
        return ""
