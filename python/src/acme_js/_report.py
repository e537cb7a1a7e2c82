"""The path of a run's report, which a notebook displays inline."""

from __future__ import annotations

import html
import pathlib

FRAME_PIXELS = 800


class Report:
    """An HTML file written by :meth:`Run.report`. A notebook displays it inline."""

    path: str
    """The path of the file. The report itself can be used as a path too."""

    def __init__(self, path: str) -> None:
        self.path = path

    def __fspath__(self) -> str:
        return self.path

    def __str__(self) -> str:
        return self.path

    def __repr__(self) -> str:
        return f"<Report in {self.path}>"

    def _repr_html_(self) -> str:
        # Embed the page instead of linking it: Jupyter serves only files below its own folder.
        page = html.escape(pathlib.Path(self.path).read_text(encoding="utf-8"))
        return (
            f'<iframe title="report" sandbox="allow-scripts allow-downloads" srcdoc="{page}" '
            f'style="width:100%;height:{FRAME_PIXELS}px;border:0"></iframe>'
        )
