"""Gives pdb in a job the requester's terminal, see docs/debugging.md.

Every Python of a job imports this file when it starts, so it only watches for the import of a debugger.
"""

import sys

TYPE_CHECKING = False
if TYPE_CHECKING:
    from typing import Any


class _Finder:
    def find_spec(self, name: str, path: "Any" = None, target: "Any" = None) -> "Any":
        if name != "pdb" and name != "ray.util.rpdb":
            return None
        from _swarm_debug.hooks import patched_spec

        return patched_spec(self, name, path, target)


if sys.hexversion >= 0x03070000:
    sys.meta_path.insert(0, _Finder())
