"""Adds Swarm's modules to the job's venv, also with `-I` or an empty environment.

A `.pth` file of the managed environment imports this module when Python starts in a sandbox, see
`node/lease/environment/startup-files.ts`.
"""

import os
import sys

SWARM = os.path.dirname(__file__)
ROOT = os.path.dirname(SWARM)

# PYTHONPATH has both for other Pythons. Here the layer would hide what the job has installed over it.
sys.path[:] = [path for path in sys.path if path != SWARM and not path.startswith(os.path.join(ROOT, "layer", ""))]
if "swarm-managed-only" not in sys._xoptions:
    sys.path.append(SWARM)
    __import__("_swarm_hooks")
    if sys.prefix == os.path.join(ROOT, "runtime"):
        # Ray's agents run in the unchanged environment, but the workers that they set up belong in the job's venv.
        venv = os.path.join(ROOT, "env")
        sys.executable = os.path.join(os.readlink(venv) if os.path.islink(venv) else venv, "bin", "python")
