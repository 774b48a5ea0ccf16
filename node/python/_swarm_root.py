"""Where a job's folders are. Any Python of a job may import this, including an old one.

A sandbox with a mount namespace has `/work`, `/ray` and so on. Any other has them below its root, which differs for each
member of a job. `node/lease/sandbox/spec.ts` is the node's side.
"""

import os

_parent, _name = os.path.split(os.path.dirname(__file__))
# This file's own place comes first, since programs clear their variables, or copy those of another member.
ROOT = _parent.rstrip("/") if _name == "swarm" else os.environ.get("SWARM_ROOT", "")
# With `--repository`, the job starts in this directory below `/work`.
SUBDIR = os.environ.get("SWARM_SUBDIR", "")
# The real path of the upload. In place, `/work` is a link to it, or has such a link if the project lies below `/work`.
_link = next(filter(os.path.islink, () if ROOT else ("/work", "/work/.swarm-project")), None)
WORK = os.readlink(_link) if _link else f"{ROOT}/work"
# In place, programs know `/work` by the path that it has on the user's machine.
PROJECT = os.environ.get("SWARM_PROJECT_DIR", WORK)
ANY_ROOT = r"(?:/[\w.-]+)+/swarm-[0-9a-f]{10}"
FOLDERS = ("work", "sent", "changes", "ray", "env", "layer", "runtime", "data", "swarm", "tmp")


def placed(path: str) -> str:
    """Where this sandbox has a path such as `/work/a`. Any other text stays as it is."""
    is_inside = path.startswith("/") and path.split("/")[1] in FOLDERS
    return ROOT + path if is_inside and not (path + "/").startswith(ROOT + "/") else path


def without_work_link(path: str) -> str:
    return WORK + path[len("/work") :] if _link == "/work" and (path + "/").startswith("/work/") else path


def unplaced(path: str) -> str:
    """The reverse of `placed`, for a path that goes to another member or attempt."""
    return path[len(ROOT) :] if path.startswith(ROOT + "/") else path


def localized(text: str) -> str:
    """Replaces the root of any other member in a text by this sandbox's."""
    import re

    return re.sub(ANY_ROOT + "(?=/(" + "|".join(FOLDERS) + r")\b)", ROOT, text)
