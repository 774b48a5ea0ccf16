"""Shows jobs and their files in notebooks."""

from __future__ import annotations

import base64
import html
import pathlib
from typing import Any, NoReturn, Protocol

_KINDS = {
    ".png": "image/png",
    ".jpg": "image/jpeg",
    ".jpeg": "image/jpeg",
    ".gif": "image/gif",
    ".webp": "image/webp",
    ".svg": "image/svg+xml",
}
# A notebook keeps all that it shows.
_MAX_PICTURE_BYTES = 2 << 20
_MAX_PICTURES = 12
_MAX_NAMES = 20


class Files(tuple[pathlib.Path, ...]):
    """The paths of files that came back. A notebook shows the pictures among them."""

    def __repr__(self) -> str:
        return "\n".join(map(str, self)) or "no files"

    def _repr_html_(self) -> str:
        pictures = [path for path in self if path.suffix.lower() in _KINDS][:_MAX_PICTURES]
        shown = [_picture(path) for path in pictures if path.stat().st_size <= _MAX_PICTURE_BYTES]
        names = [f"<li>{html.escape(str(path))}</li>" for path in self[:_MAX_NAMES]]
        more = f"<li>and {len(self) - _MAX_NAMES} more</li>" if len(self) > _MAX_NAMES else ""
        return f"<div>{''.join(shown)}</div><ul>{''.join(names)}{more}</ul>"


class _Job(Protocol):
    """What this module needs of `swarm.Job`."""

    id: str

    def _error(self, text: str) -> Exception: ...


class FilesInBucket(Files):
    """The result of a direct upload. Waiting for it succeeds, but reading it raises, so that it cannot pass for empty."""

    _job: _Job
    _url: str

    @classmethod
    def of(cls, job: _Job, url: str) -> FilesInBucket:
        files = cls()
        files._job, files._url = job, url
        return files

    def _refuse(self, *_: Any) -> NoReturn:
        raise self._job._error(f'{self!r}: read it there, or submit with result="both" to get a local copy')

    __iter__ = __len__ = __getitem__ = __contains__ = __add__ = __radd__ = _refuse

    def __repr__(self) -> str:
        return f"the result of {self._job.id} was uploaded directly to {self._url}"

    def _repr_html_(self) -> str:
        return f"<p>{html.escape(repr(self))}</p>"


def table_html(rows: list[tuple[str, str]]) -> str:
    cells = "".join(f"<tr><th>{html.escape(name)}</th><td>{html.escape(text)}</td></tr>" for name, text in rows)
    return f"<table>{cells}</table>"


def _picture(path: pathlib.Path) -> str:
    # As the source of a picture, an SVG runs no programs.
    data = base64.b64encode(path.read_bytes()).decode()
    name = html.escape(path.name)
    return (
        f'<figure style="display: inline-block; margin: 4px">'
        f'<img alt="{name}" style="max-width: 480px" src="data:{_KINDS[path.suffix.lower()]};base64,{data}">'
        f"<figcaption>{name}</figcaption></figure>"
    )
