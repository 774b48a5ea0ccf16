"""Loads `_swarm_hooks` in a container image, whose Python may even be Python 2."""

import os
import sys

sys.path[:] = [path for path in sys.path if path != os.path.dirname(__file__)]
if sys.hexversion >= 0x03070000:
    __import__("_swarm_hooks")
# Runs the module that this one hides. If there is none, `site` ignores the ImportError as usual.
_this = sys.modules.pop("sitecustomize", None)
__import__("sitecustomize")
