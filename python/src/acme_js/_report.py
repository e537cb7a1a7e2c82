"""The report of a run as Python holds it: a path that a notebook shows as the page."""

from __future__ import annotations

import html
import pathlib

FRAME_PIXELS = 800


class Report:
    """An HTML file that :meth:`Run.report` has written. As the value of a cell, it shows itself."""

    def __init__(self, path: str) -> None:
        self.path = path

    def __fspath__(self) -> str:
        return self.path

    def __str__(self) -> str:
        return self.path

    def __repr__(self) -> str:
        return f"<Report in {self.path}>"

    def _repr_html_(self) -> str:
        # The page itself rather than a link: Jupyter serves only the files below its own folder.
        page = html.escape(pathlib.Path(self.path).read_text(encoding="utf-8"))
        return (
            f'<iframe title="report" sandbox="allow-scripts allow-downloads" srcdoc="{page}" '
            f'style="width:100%;height:{FRAME_PIXELS}px;border:0"></iframe>'
        )
