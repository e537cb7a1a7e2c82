"""Shows a map's progress and messages: as HTML in a notebook, a bar on a terminal, or plain lines.

``Display`` does that for one map. When several maps share one output, as in a joblib block, each
has a ``PartDisplay`` that forwards to their common ``SeriesDisplay``.
"""

from __future__ import annotations

import collections
import html
import json
import re
import sys
import threading
import time
from typing import Any

#: How many recent messages a notebook shows, and how many warnings.
MESSAGES_SHOWN = 20
#: The interval between progress lines in a log file.
LINE_SECONDS = 30
BAR_WIDTH = 25
#: Matches the prefix of a message: acme, or the name of a JavaScript setup function.
SPEAKER = re.compile(r"^(?:acme(?: client)?:|<acme>|<\w+ClusterSetup>) ", re.MULTILINE)
#: Matches a line of the log of a scheduler or worker, which is JSON unless it goes to a terminal.
LOG_RECORD = re.compile(r'^\{"level":\d+,"time":\d+,.*\}\n', re.MULTILINE)
#: The lowest level of a log record that is a warning.
WARNING_LEVEL = 40


def with_log_as_text(text: str, start_ms: int) -> str:
    """Rewrites the log records in a text as messages, and removes those before ``start_ms``."""

    def message(line: re.Match[str]) -> str:
        try:
            record = json.loads(line[0])
        except ValueError:
            return line[0]
        if record["time"] < start_ms:
            return ""
        level = "WARNING: " if record["level"] >= WARNING_LEVEL else ""
        error = record.get("err")
        cause = f" ({error['message']})" if isinstance(error, dict) and "message" in error else ""
        return f"acme: {level}{record.get('name')}: {record.get('msg')}{cause}\n"

    return LOG_RECORD.sub(message, text)


def in_notebook() -> bool:
    ipython = sys.modules.get("IPython")
    return hasattr(ipython and ipython.get_ipython(), "kernel")


class ResultPaths(list[str | None]):
    """The paths that ``compute()`` returns, which IPython summarizes instead of listing them."""

    def _repr_pretty_(self, printer: Any, _is_cycle: bool) -> None:
        printer.text(f"<list of {len(self)} result paths>" if len(self) > 1 else repr(self))

    def __reduce__(self) -> tuple[Any, ...]:
        # Pickle as a plain list, which can be loaded without this package.
        return list, (list(self),)


class Display:
    """Shows progress and messages. It creates no output until the first of them arrives."""

    def __init__(self, name: str = "", shows_progress: bool = True) -> None:
        self._name = name
        self._shows_progress = shows_progress
        self._in_notebook = in_notebook()
        self._on_terminal = not self._in_notebook and sys.stderr.isatty()
        self._messages: collections.deque[str] = collections.deque(maxlen=MESSAGES_SHOWN)
        self._warnings: list[str] = []
        #: The latest status line about the workers that are starting.
        self._status = ""
        self._handle: Any = None
        self._start = self._last_line = time.monotonic()
        self._has_ended = False
        self._has_final_line = False
        #: The latest progress event.
        self.progress: dict[str, Any] = {}

    def __enter__(self) -> Display:
        return self

    def __exit__(self, *_: object) -> None:
        self._has_ended = True
        self._draw()

    def poll(self) -> None:
        """A hook that runs regularly while a request waits. Raising here cancels the request."""

    def log(self, text: str) -> None:
        if not self._in_notebook:
            self._write(SPEAKER.sub("acme: ", text))
            return
        for line in SPEAKER.sub("", text).splitlines():
            # Remove the elapsed time from status lines, since it would freeze between updates.
            self._status = re.sub(r"\[.*?\] ?", "", line) if " workers ready: " in line else ""
            is_kept = "warning" in line.lower() and len(self._warnings) < MESSAGES_SHOWN
            if not self._status:
                (self._warnings if is_kept else self._messages).append(line)
        self._draw()

    def update(self, progress: dict[str, Any]) -> None:
        before, self.progress = self.progress, progress
        # Counts that looked final change again if failed calls are retried.
        if any(progress.get(key) != before.get(key) for key in ("done", "failed")):
            self._has_final_line = False
        titles = {"note": "", "firstFailure": "failed: "}
        if self._on_terminal:
            titles = {"dashboard": "dashboard: ", **titles}
        elif progress.get("dashboard"):
            # The link works only with its token, which must stay out of files that others may read.
            del titles["note"]
        for key, title in titles.items():
            text = progress.get(key)
            if text and text != before.get(key) and self._shows_progress and not self._in_notebook:
                self._write(f"acme: {title}{text}\n")
        self._draw()

    def _draw(self) -> None:
        has_progress = self._shows_progress and bool(self.progress)
        if self._in_notebook:
            if has_progress or self._messages or self._warnings or self._status:
                self._draw_in_notebook(has_progress)
        elif has_progress and not self._has_final_line:
            self._draw_as_text()

    def _draw_as_text(self) -> None:
        self._has_final_line = self._is_final()
        if self._is_all_stored():
            # The map's summary says so. This only erases an earlier bar.
            self._write("")
        elif self._on_terminal:
            bar = "#" * int(self._share() * BAR_WIDTH)
            self._write(f"|{bar:{BAR_WIDTH}}| {self._counts()}" + "\n" * self._has_final_line)
        elif self._has_final_line or time.monotonic() > self._last_line + LINE_SECONDS:
            self._last_line = time.monotonic()
            self._write(f"acme: {self._counts()}\n")

    def _is_all_stored(self) -> bool:
        return 0 < self.progress.get("resumed", 0) == self.progress["total"]

    def _is_final(self) -> bool:
        return self._has_ended or self._share() == 1

    def _write(self, text: str) -> None:
        sys.stderr.write("\r\033[K" * self._on_terminal + text)
        sys.stderr.flush()

    def _draw_in_notebook(self, has_progress: bool) -> None:
        head = self._counts() if has_progress else ""
        page = f'<progress value="{self._share():.3f}"></progress> ' if has_progress else ""
        page += html.escape(head)
        # Hide the dashboard link at the end, so that a saved notebook does not contain the token.
        shown = {} if self._has_ended else self.progress
        if shown.get("dashboard"):
            page += f' · <a href="{html.escape(shown["dashboard"])}" target="_blank">dashboard</a>'
        failure = self.progress.get("firstFailure")
        urgent = [f"first failure: {failure}"] * bool(failure) + self._warnings
        lines = [*self._messages, *filter(None, [self._status, shown.get("note")])]
        for style, texts in ("font-weight:bold", urgent), ("opacity:0.75", lines):
            text = html.escape("\n".join(texts))
            page += f'<pre style="margin:0;white-space:pre-wrap;{style}">{text}</pre>' * bool(text)
        plain = "\n".join(filter(None, [head, *urgent, *lines]))
        data = {"text/html": page, "text/plain": plain}
        if self._handle is None:
            self._handle = sys.modules["IPython.display"].display(data, raw=True, display_id=True)
        else:
            self._handle.update(data, raw=True)

    def _share(self) -> float:
        total = self.progress.get("total")
        return (self.progress["done"] + self.progress["failed"]) / total if total else 0.0

    def _counts(self) -> str:
        total, done, failed = (self.progress[key] for key in ("total", "done", "failed"))
        minutes, seconds = divmod(int(time.monotonic() - self._start), 60)
        failures = f", {failed} failed" if failed else ""
        return f"{self._name}: {done}/{total} done{failures} [{minutes:02}:{seconds:02}]"


class SeriesDisplay(Display):
    """One display for several maps, which adds up their calls and repeats no message."""

    def __init__(self, shows_progress: bool) -> None:
        super().__init__("", shows_progress)
        self._totals = dict.fromkeys(("total", "done", "failed", "resumed"), 0)
        self._shown: collections.deque[str] = collections.deque(maxlen=MESSAGES_SHOWN)
        self._lock = threading.Lock()

    def end(self) -> None:
        self.__exit__()

    def log(self, text: str) -> None:
        with self._lock:
            for line in text.splitlines(keepends=True):
                if line not in self._shown:
                    self._shown.append(line)
                    super().log(line)

    def advance(self, name: str, before: dict[str, Any], now: dict[str, Any]) -> None:
        """Adds the difference between two successive progress events of one map to the totals."""
        with self._lock:
            self._name = name
            for key in self._totals:
                self._totals[key] += now[key] - before.get(key, 0)
            self.update({**now, **self._totals})

    def _is_all_stored(self) -> bool:
        return False

    def _is_final(self) -> bool:
        return self._has_ended

    def _counts(self) -> str:
        kept = self.progress["resumed"]
        return super()._counts() + f", {kept} kept from before" * (kept > 0)


class PartDisplay(Display):
    """Passes the progress and messages of one map on to a series."""

    def __init__(self, name: str, series: SeriesDisplay) -> None:
        super().__init__(name, shows_progress=False)
        self._series = series

    def log(self, text: str) -> None:
        self._series.log(text)

    def update(self, progress: dict[str, Any]) -> None:
        before, self.progress = self.progress, progress
        self._series.advance(self._name, before, progress)
