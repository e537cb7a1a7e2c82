"""Converts Dask's scheduler arguments and settings to acme's flags and environment variables.

``_scheduler.py`` builds its command from the ``*_flag(s)`` functions, and starts it with the
variables from ``environment``.
"""

from __future__ import annotations

import json
import os
import re
import sys
from collections.abc import Iterator, Mapping
from pathlib import Path
from typing import Any

import dask
from distributed import Security

from acme_js._node import inherited_variables

# The configuration sections to forward: the scheduler's, and the sections that Dask reads while it
# materializes a graph.
_SECTIONS = ("distributed.scheduler", "array", "dataframe", "optimization")


def scheme_of(protocol: str | None, host: str | None) -> str | None:
    """Returns the requested scheme, such as ``tls``. As in Dask, it may be part of the host."""
    if host and "://" in host:
        protocol = protocol or host
    scheme = protocol.partition("://")[0] if protocol else None
    if scheme not in (None, "tls", "tcp", "wss", "ws"):
        raise ValueError(
            f"acme's scheduler is a process of its own and does not speak {scheme}://. Leave "
            'protocol out for TLS, or pass protocol="tcp://" for no encryption'
        )
    return scheme


def is_plaintext(scheme: str | None) -> bool:
    return scheme in ("tcp", "ws")


def has_certificates(security: Security) -> bool:
    tls = security.get_tls_config_for_role("scheduler")
    return bool(tls["ca_file"] and tls["cert"])


def listen_flags(
    scheme: str, host: str | None, port: int | None, interface: str | None
) -> list[str]:
    if host and interface:
        raise ValueError("give either host or interface, not both")
    place = f"--interface={interface}" if interface else f"--host={host or '0.0.0.0'}"
    flags = [place, f"--protocol={scheme}"]
    if port or not re.search(r"[^:]:\d+/?$", host or ""):
        flags.append(f"--port={port or 0}")
    return [*flags, "--insecure"] if is_plaintext(scheme) else flags


def dashboard_flag(dashboard: bool | None, address: str | int | None) -> str:
    if dashboard is False or (dashboard is None and address is None):
        return "--no-dashboard"
    # The dashboard uses plain HTTP, so ":8787" listens on localhost only. Users can still name a
    # host explicitly.
    return f"--dashboard-address={str(8787 if address is None else address).removeprefix(':')}"


def certificate_flags(security: Security, private_folder: Path) -> list[str]:
    """Returns the TLS flags, after writing in-memory certificates to ``private_folder``."""
    tls = security.get_tls_config_for_role("scheduler")
    # Without a key file, the key is in the file of the certificate.
    given = {"ca-file": tls["ca_file"], "cert": tls["cert"], "key": tls["key"] or tls["cert"]}
    flags = []
    for name, value in given.items():
        path = os.fspath(value)
        if "\n" in path:
            path = str(private_folder / f"{name}.pem")
            with open(os.open(path, os.O_WRONLY | os.O_CREAT, 0o600), "w") as file:
                file.write(value)
        flags.append(f"--tls-{name}={path}")
    return flags


def environment(scheduler_settings: Mapping[str, Any]) -> dict[str, str]:
    """Returns variables that pass this program's settings and import path to the scheduler."""
    defaults = dask.config.merge(*dask.config.defaults)
    settings = {
        name: value
        for section in _SECTIONS
        for name, value in _leaves(section, dask.config.get(section, {}))
        if value != dask.config.get(name, None, config=defaults) or _variable(name) in os.environ
    }
    for name, value in scheduler_settings.items():
        if value is not None:
            settings[f"distributed.scheduler.{name}"] = value
    return {
        # Makes glibc return freed memory to the system; Dask's nannies set it too.
        "MALLOC_TRIM_THRESHOLD_": str(2**17),
        **inherited_variables(),
        **{_variable(name): _literal(value) for name, value in settings.items()},
        "PYTHONPATH": os.pathsep.join(os.path.abspath(folder) for folder in sys.path),
    }


def _leaves(name: str, value: Any) -> Iterator[tuple[str, Any]]:
    """Flattens nested settings into pairs of a dotted name and a value."""
    # Keep default-task-durations whole: its keys are function names, which would be altered if
    # they became part of a variable name.
    if isinstance(value, dict) and not name.endswith("durations"):
        for key, inner in value.items():
            yield from _leaves(f"{name}.{key}", inner)
    else:
        yield name, value


def _variable(setting: str) -> str:
    return "DASK_" + setting.upper().replace(".", "__").replace("-", "_")


def _literal(value: Any) -> str:
    """Formats a value as the Python literal that Dask expects in a ``DASK_*`` variable."""
    if hasattr(value, "total_seconds"):
        value = value.total_seconds()
    return repr(json.loads(json.dumps(value, default=str)))
