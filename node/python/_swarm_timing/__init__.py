"""Measures how long the steps of a multi-node torch script compute and wait (docs/guides/monitoring.md)."""

import sys


def install(torch: object) -> None:
    # A module of the job may have the same name.
    if not hasattr(torch, "Tensor"):
        return
    try:
        from . import hooks

        hooks.install()
    except Exception as error:
        sys.stderr.write(f"swarm: step times are not measured with this Python and torch: {error!r}\n")
