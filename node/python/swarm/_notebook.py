"""The program of `swarm notebook`: runs JupyterLab in the working directory until it is idle or stopped."""

import json
import os
import shutil
import signal
import subprocess
import sys
import time

PORT = 8888
_SETTINGS = {
    # Otherwise JupyterLab begins with a question about news.
    "apputils-extension/notification": {"fetchNews": "false"},
    # JupyterLab saves every 120 s. What is not saved cannot go on elsewhere if the provider is lost.
    "docmanager-extension/plugin": {"autosaveInterval": 15},
}


def main():
    """Returns JupyterLab's exit code."""
    stopped = []
    signal.signal(signal.SIGTERM, lambda *_: stopped.append(True))
    idle_s = int(os.environ.pop("SWARM_NOTEBOOK_IDLE_S", "1800"))
    _write_settings()
    _find_page()
    # This also takes the token out of the environment, which every notebook inherits and may print.
    os.environ["JUPYTER_TOKEN_FILE"] = _token_file()
    server = subprocess.Popen([sys.executable, "-m", "jupyterlab", *_flags(idle_s)])
    while server.poll() is None and not stopped:
        time.sleep(0.2)
    if server.poll() is None:
        server.terminate()
        # A kernel may still write while it ends.
        server.wait()
    return server.returncode


def _flags(idle_s):
    """The server listens only inside the job's network. Nothing secret is in its arguments, which others can read."""
    cull_every_s = max(1, min(60, idle_s // 4))
    settings = {
        "ServerApp.ip": "127.0.0.1",
        "ServerApp.port": PORT,
        "ServerApp.port_retries": 0,
        "ServerApp.open_browser": False,
        # Inside of a sandbox, root is nobody.
        "ServerApp.allow_root": True,
        "ServerApp.root_dir": os.getcwd(),
        # These end kernels and terminals that are not used, and then the server. A busy kernel is left alone, and so is
        # one with an open page.
        "ServerApp.shutdown_no_activity_timeout": idle_s,
        "MappingKernelManager.cull_idle_timeout": idle_s,
        "MappingKernelManager.cull_interval": cull_every_s,
        "TerminalManager.cull_inactive_timeout": idle_s,
        "TerminalManager.cull_interval": cull_every_s,
        # Extensions come with the requirements: the environment of a job does not change.
        "LabApp.extension_manager": "readonly",
        "LabApp.check_for_updates_class": "jupyterlab.NeverCheckForUpdate",
    }
    shell = shutil.which("bash")
    if shell is not None:
        settings["ServerApp.terminado_settings"] = f"shell_command=['{shell}']"
    return [f"--{name}={value}" for name, value in settings.items()]


def _token_file():
    """Moves the token from the environment into a private file."""
    path = os.path.join(os.environ["HOME"], ".notebook-token")
    with open(os.open(path, os.O_WRONLY | os.O_CREAT | os.O_TRUNC, 0o600), "w") as file:
        file.write(os.environ.pop("SWARM_NOTEBOOK_TOKEN"))
    return path


def _write_settings():
    """Writes JupyterLab's own settings, which a person can change on its page."""
    for name, settings in _SETTINGS.items():
        path = os.path.join(os.environ["HOME"], ".jupyter", "lab", "user-settings", "@jupyterlab", name)
        os.makedirs(os.path.dirname(path), exist_ok=True)
        with open(f"{path}.jupyterlab-settings", "w") as file:
            json.dump(settings, file)


def _find_page():
    """JupyterLab looks for its page and extensions beside Python itself. In a job they are beside the other packages."""
    for folder in sys.path:
        data = os.path.join(folder, "share", "jupyter")
        if os.path.isdir(os.path.join(data, "lab")):
            os.environ.setdefault("JUPYTERLAB_DIR", os.path.join(data, "lab"))
            for name, place in (("JUPYTER_PATH", data), ("JUPYTER_CONFIG_PATH", os.path.join(folder, "etc", "jupyter"))):
                os.environ[name] = os.pathsep.join(filter(None, [os.environ.get(name), place]))
            return


if __name__ == "__main__":
    sys.exit(main())
