"""Makes the job's packages a site folder of the managed environment, as if they were installed in it.

A `.pth` file of that environment imports this module when Python starts in a sandbox, see
`node/lease/environment/startup-files.ts`.
"""

import os
import site
import sys

SWARM = os.path.dirname(__file__)
PACKAGES = os.path.join(os.path.dirname(SWARM), "env")


def _add_packages() -> None:
    # With `uv run --with`, the managed environment comes after another one, whose packages take precedence.
    at = next(at for at, path in enumerate(sys.path) if os.path.isfile(os.path.join(path, "00-swarm.pth")))
    sys.path.insert(at, PACKAGES)
    site.addsitedir(PACKAGES)
    # Only a change of the path makes a namespace of a `-nspkg.pth` look for its parts in the managed environment too.
    sys.path.insert(sys.path.index(PACKAGES) + 1, SWARM)


# PYTHONPATH has both folders for other Pythons, and puts them ahead of the standard library.
sys.path[:] = [path for path in sys.path if path not in (PACKAGES, SWARM)]
# pip isolates a build through PYTHONPATH, and the job's setuptools must not replace the one that the build asks for.
if "swarm-managed-only" not in sys._xoptions and "pip-build-env-" not in os.environ.get("PYTHONPATH", ""):
    _add_packages()
