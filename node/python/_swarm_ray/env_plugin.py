"""A plugin for Ray's runtime environment agent, which lets the job's own packages serve for `pip` and `uv`.

Every runtime environment passes through that agent, whether it is a driver's, a task's or a submitted job's.
"""

from __future__ import annotations

from subprocess import CalledProcessError
from typing import Any

from ray._private.runtime_env.plugin import RuntimeEnvPlugin

INSTALLERS = ("pip", "uv")


class JobPackages(RuntimeEnvPlugin):  # type: ignore[misc]
    name = "swarm_packages"
    # After `working_dir`, which may have requirements files, and before the installers.
    priority = 0

    def get_uris(self, runtime_env: dict[str, Any]) -> list[str]:
        # Ray asks every plugin for this first, but then runs only those that have a field.
        if any(map(runtime_env.get, INSTALLERS)):
            runtime_env[self.name] = True
        return []

    async def create(self, uri: object, runtime_env: dict[str, Any], context: object, logger: Any) -> int:
        try:
            from _swarm_ray.env_packages import needs_installer

            for installer in INSTALLERS:
                if isinstance(runtime_env.get(installer), dict) and not needs_installer(installer, runtime_env):
                    del runtime_env[installer]
        except (ImportError, OSError, ValueError, CalledProcessError):
            # An old Python, or a file that only the installer can judge.
            logger.exception("Swarm cannot check the job's packages, so Ray installs them")
        return 0
