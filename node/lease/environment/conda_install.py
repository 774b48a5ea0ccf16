"""Installs conda packages with rattler, and prints its progress.

Usage: conda_install.py CHANNEL FOLDER PREFIX CACHE SPEC...
The packages are put into FOLDER, and work after it is renamed to PREFIX.
"""

import asyncio
import os
import sys
import time
from pathlib import Path

from rattler import Client, Gateway, VirtualPackage, install, solve
from rattler.install import InstallerReporter

REPORT_INTERVAL_S = 1


class Reporter(InstallerReporter):  # type: ignore[misc]
    def __init__(self, what: str, total_bytes: int) -> None:
        self.what = what
        self.total_bytes = total_bytes
        self.received: list[int] = []
        self.reported_at = 0.0

    def on_download_start(self, cache_entry: int) -> int:
        self.received.append(0)
        return len(self.received) - 1

    def on_download_progress(self, download_idx: int, progress: int, total: int | None) -> None:
        self.received[download_idx] = progress
        if time.monotonic() - self.reported_at >= REPORT_INTERVAL_S:
            self.reported_at = time.monotonic()
            print(f"downloading {self.what} ({sum(self.received) / 1e6:.1f} of {self.total_bytes / 1e6:.1f} MB)")


async def main(channel: str, folder: str, prefix: str, cache: str, *specs: str) -> None:
    client = Client.default_client()
    gateway = Gateway(cache_dir=Path(cache, "repodata"), client=client)
    records = await solve([channel], specs, gateway=gateway, virtual_packages=VirtualPackage.detect())
    python = next(record for record in records if record.name.normalized == "python")
    await install(
        records,
        folder,
        alternative_target_prefix=prefix,
        cache_dir=Path(cache, "packages"),
        client=client,
        reporter=Reporter(f"Python {python.version}", sum(record.size or 0 for record in records)),
    )


if __name__ == "__main__":
    status = 0
    try:
        asyncio.run(main(*sys.argv[1:]))
    except Exception as error:
        what, *causes = " ".join(str(error).split()).split(" Caused by: ")
        print(": ".join([what, *causes[-1:]]))
        status = 1
    sys.stdout.flush()
    # rattler's threads may still call into Python while it shuts down.
    os._exit(status)
