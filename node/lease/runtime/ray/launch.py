"""The first program in the sandbox of a job with Ray. It imports Ray early, waits for a start message, and then runs
`ray start --block`.

It is started when a provider holds units for a job, so that the job does not have to wait for the import of Ray, which
takes a second. Nothing of the job runs before the start message, which is one line of JSON on standard input:

    {"token": "hex", "args": ["start", "--head", ...], "env": {"K": "V"}, "waitFor": {"host": "100.64.255.1", "port": 20001}}

For a job that brings its own Ray, 2.52 or later, it is started in the job's image or venv once that is ready. If Ray
starts on demand, so does this program.

`StartMessage` in `launcher.ts` explains its fields. The launcher also shortens Ray's own waits and leaves out what
nobody uses. On two cores with Ray 2.60.0, a head is up 1.1-1.3 s after the start message instead of 2.1-3.3 s.

Lines for the node begin with `swarm-launcher ` and have one JSON object each:

    {"event": "ready"}                      Ray is imported, and the launcher waits for the start message
    {"event": "open"}                       the job's program can start, although Ray is not up yet
    {"event": "listening"}                  the head's GCS port is open, so workers and drivers can connect
    {"event": "died", "process": "raylet"}  raylet or gcs_server ended. `--block` misses a raylet that exits with 0
    {"event": "ended", "code": 1}           `ray start --block` itself ended; a negative code is the number of a signal

The sandbox exists as long as its first program, and the job's output can be packed only inside. So Ray runs in a child
process, and this program stays even if Ray ends.
"""

import contextlib
import gc
import json
import os
import resource
import select
import shlex
import signal
import socket
import stat
import sys
import threading
import time
import types

# As in `_swarm_root.py`, which is not on this program's path.
ROOT = os.environ.get("SWARM_ROOT", "")
PREFIX = "swarm-launcher "
# Starts a worker in the job's folder, so that a relative path means the same in the driver and in every actor.
IN_WORK = ["/bin/sh", "-c", f'cd "${{SWARM_PROJECT_DIR:-{ROOT}/work}}/$SWARM_SUBDIR" && exec "$@"', "sh"]
# How often the launcher tries to connect to a port, and how long a try may take. A peer that is not up yet drops the
# first packet.
CONNECT_EVERY_S = 0.02
CONNECT_TIMEOUT_S = 0.25
# The same number on all architectures.
SYS_PIDFD_OPEN = 434
# Ray sleeps for 2 s while it waits for the head's entry, and for 1 s while it waits for its own. This is enough.
MAX_RAY_SLEEP_S = 0.05
NODE_ENTRY_TIMEOUT_S = 60
# How much of the log of a process that died is reported.
LOG_TAIL_BYTES = 16_000
LOG_TAIL_LINES = 6
# When the first driver connects, Ray would start a worker process for each CPU. Each takes half a second of a core and
# 80 MB, and most are never used. Instead, one is started with the raylet, so that it is ready before the driver. Tasks
# start the others. It would stay in an empty folder if the job's files are still to come, and so there is none then.
WORKERS_FLAG = "--num_prestart_python_workers="
# Ray passes this port only to the node's agent, a Python program. The raylet then waits until the agent has written the
# port to a file. On busy cores that can take longer than the 15 s after which the raylet gives up and dies, so it gets
# the port too.
AGENT_PORT_FLAG = "--dashboard-agent-listen-port="
# An older raylet neither waits for the port nor accepts it.
AGENT_PORT_SINCE = (2, 54)
# Each raylet starts three Python programs, for log lines, runtime environments and metrics. They take two seconds of a
# core on every member, just when the job's own program starts. This script delays them, the first one for `logsAfterS`
# and the others for `helpersAfterS`. They start earlier if a driver has connected, which then has a log of its own. A
# driver that needs them to connect makes a file, see `_swarm_ray/start.py`. The script's first argument is how many
# times it looks for these files.
LOOK_EVERY_S = 0.25
DELAY_SCRIPT = f"""looks=$0
while [ "$looks" -gt 0 ]; do
  for file in {ROOT}/ray/.needs-helpers {ROOT}/ray/dashboard-wanted {ROOT}/ray/t/session_latest/logs/python-core-driver-*
  do [ -e "$file" ] && break 2; done
  sleep {LOOK_EVERY_S}
  looks=$((looks - 1))
done
exec "$@\""""
NICE = ["nice", "-n", "10"]
# A short job is over by then, and a long one has started to work.
DASHBOARD_AGENT_AFTER_S = 30
MANAGED_ONLY = ["-I", "-X", "swarm-managed-only"]
VENV = os.readlink(f"{ROOT}/env") if os.path.islink(f"{ROOT}/env") else f"{ROOT}/env"
IS_MANAGED = sys.prefix == f"{ROOT}/runtime"
# The provider's Ray runs its own processes in the unchanged managed environment. The job's Ray has only one Python.
JOB_PYTHON = f"{VENV}/bin/python" if IS_MANAGED else sys.executable
AGENT_STAND_IN = [sys.executable, *MANAGED_ONLY, f"{ROOT}/swarm/swarm/_agent.py", str(DASHBOARD_AGENT_AFTER_S)]
# The flags of the raylet that contain the commands of its agents, and what is put before each command.
AGENT_PREFIXES = {"--runtime_env_agent_command": NICE, "--dashboard_agent_command": [*NICE, *AGENT_STAND_IN]}
ENV_AGENT_STAND_IN = [sys.executable, "-I", "-S", f"{ROOT}/swarm/_swarm_ray/env_agent.py"]
# With `MAX_RAY_SLEEP_S` between two tries, this is a minute.
SESSION_NAME_RETRIES = 1200
# `ray` has further commands in these modules: `ray list`, `ray job` and `ray serve`. They would take as long to import
# as everything else that `ray start` needs. Ray does without those that cannot be imported.
UNUSED_COMMANDS = ("ray.util.state.state_cli", "ray.dashboard.modules.job.cli", "ray.serve.scripts")
# Exists once drivers can connect to this node. A program that was started earlier looks for it in `ray.init`, see
# `_swarm_ray/start.py`.
UP_FILE = f"{ROOT}/ray/.ray-is-up"


def report(**event):
    os.write(1, (PREFIX + json.dumps(event) + "\n").encode())


def ray_minor() -> tuple[int, ...]:
    return tuple(map(int, sys.modules["ray"].__version__.split(".")[:2]))


def write_token(token):
    fd = os.open(f"{ROOT}/ray/token", os.O_WRONLY | os.O_CREAT | os.O_NOFOLLOW, 0o600)
    # After a start on demand, a program may be reading the same token. The file must not be empty meanwhile.
    os.ftruncate(fd, os.write(fd, token.encode()))
    os.close(fd)


def wait_for_port(host, port):
    while True:
        try:
            socket.create_connection((host, port), CONNECT_TIMEOUT_S).close()
            return
        except OSError:
            time.sleep(CONNECT_EVERY_S)


def report_listening(host, port):
    wait_for_port(host, port)
    report(event="listening")


class ShortSleeps:
    """Replaces the time module in Ray's own waiting loops, so that they sleep only briefly."""

    def __getattr__(self, name):
        return getattr(time, name)

    def sleep(self, seconds):
        time.sleep(min(seconds, MAX_RAY_SLEEP_S))


def log_tail(name):
    """Returns the last lines of a process's own logs. They say why it died, and nobody outside can read them
    otherwise."""
    tail = []
    for ending in ("out", "err"):
        try:
            with open(f"{ROOT}/ray/t/session_latest/logs/{name}.{ending}", "rb") as file:
                file.seek(max(0, os.fstat(file.fileno()).st_size - LOG_TAIL_BYTES))
                text = file.read().decode(errors="replace")
        except OSError:
            continue
        # A crash ends with the frames of its stack, which say less than the lines before them.
        lines = [line for line in text.splitlines() if line.strip() and "(+0x" not in line][-LOG_TAIL_LINES:]
        tail += [f"{name}: {line}" for line in lines]
    return tail


def pidfd_open(pid: int) -> int:
    """conda's Pythons are built for old kernels, and lack `os.pidfd_open`."""
    if hasattr(os, "pidfd_open"):
        return os.pidfd_open(pid)
    import ctypes

    fd: int = ctypes.CDLL(None, use_errno=True).syscall(*map(ctypes.c_long, (SYS_PIDFD_OPEN, pid, 0)))
    if fd < 0:
        raise OSError(ctypes.get_errno(), os.strerror(ctypes.get_errno()))
    return fd


def report_death(pid, name):
    # A pidfd becomes readable when the process ends. Unlike `waitpid` it does not take the exit status away from Ray.
    fd = pidfd_open(pid)
    poll = select.poll()
    poll.register(fd, select.POLLIN)
    poll.poll()
    os.close(fd)
    os.write(1, "".join(f"{line}\n" for line in log_tail(name)).encode())
    report(event="died", process=name)


class DashboardSkipped(BaseException):
    """Leaves Ray's function that starts its dashboard, just before the process would start."""

    def __init__(self, command):
        self.command = command


def has_work():
    """Whether the job's files are here. Until then the folder has the sticky bit, see `privileged/sandbox/work-folder.ts`."""
    try:
        return not os.stat(f"{ROOT}/work").st_mode & stat.S_ISVTX
    except FileNotFoundError:
        # The node is just replacing the folder by a link.
        return False


def raylet_argument(arg, delay, defers_env_agent):
    flag, _, command = arg.partition("=")
    if flag == "--runtime_env_agent_command" and defers_env_agent:
        return f"{flag}={shlex.join(ENV_AGENT_STAND_IN)} {command}"
    if flag in AGENT_PREFIXES:
        return f"{flag}={shlex.join([*delay, *AGENT_PREFIXES[flag]])} {command}"
    if flag == "--python_worker_command":
        return f"{flag}={shlex.join(IN_WORK)} {command.replace(sys.executable, shlex.quote(JOB_PYTHON), 1)}"
    return f"{WORKERS_FLAG}{int(has_work())}" if arg.startswith(WORKERS_FLAG) else arg


def delay_command(seconds):
    return ["/bin/sh", "-c", DELAY_SCRIPT, str(int(seconds / LOOK_EVERY_S))] if seconds > 0 else []


def wrap_process_start(services, log_monitor, helpers_after_s, logs_after_s, defers_env_agent):
    """Wraps the function through which Ray starts all of its processes.

    The end of raylet and gcs_server is reported. The raylet starts one worker ahead, and its helpers can be delayed.
    The dashboard is not started: even with --include-dashboard=false Ray would start a reduced one, and the raylet would
    wait for it."""
    original = services.start_ray_process

    def start(command, process_type, *args, **kwargs):
        if process_type == "dashboard":
            # Its pages for Ray Serve need the job's packages.
            raise DashboardSkipped([JOB_PYTHON, *command[1:]])
        if process_type == "raylet":
            command = [raylet_argument(arg, delay_command(helpers_after_s), defers_env_agent) for arg in command]
            if ray_minor() >= AGENT_PORT_SINCE:
                command += [arg for arg in sys.argv if arg.startswith(AGENT_PORT_FLAG)]
        if process_type == "log_monitor":
            # It keeps its normal priority. With a lower one, the last lines of a short program's tasks would be lost on
            # busy cores.
            if logs_after_s == 0:
                log_monitor.start(command)
                return services.ProcessInfo(log_monitor, os.devnull, os.devnull, *[False] * 5)
            log_monitor.close()
            command = [*delay_command(logs_after_s), *command]
        info = original(command, process_type, *args, **kwargs)
        if process_type in ("raylet", "gcs_server"):
            threading.Thread(target=report_death, args=(info.process.pid, process_type), daemon=True).start()
        return info

    services.start_ray_process = start


def skip_servers(node, dashboard_port):
    """Keeps Ray from starting its dashboard and the Ray Client server, for which it has no option. On two cores each of
    them would delay the raylet by half a second. The dashboard starts when somebody connects to it."""
    original = node.Node.start_api_server

    def start_api_server(self, **options):
        try:
            original(self, **options)
        except DashboardSkipped as skipped:
            offer_dashboard(self, skipped.command, dashboard_port, node.ray_constants)

    node.Node.start_api_server = start_api_server
    node.Node.start_ray_client_server = lambda self: None


def offer_dashboard(node, command, dashboard_port, constants):
    """Listens at the port that Ray was given for its dashboard, and tells Ray's own programs the address. The dashboard
    itself gets `dashboard_port`."""
    port = next(int(arg.partition("=")[2]) for arg in sys.argv if arg.startswith("--dashboard-port="))
    server = socket.create_server(("0.0.0.0", port))

    def serve():
        select.select([server], [], [])
        # Imported only now, because that takes 8 ms for which the raylet would wait.
        sys.path.append(f"{ROOT}/swarm")
        from _swarm_ray import dashboard

        dashboard.accept_all(server, dashboard.Dashboard(command, dashboard_port, lambda: log_tail("dashboard")))

    threading.Thread(target=serve, daemon=True).start()
    address = f"{node.node_ip_address}:{port}".encode()
    key = constants.DASHBOARD_ADDRESS.encode()
    node.get_gcs_client().internal_kv_put(key, address, True, constants.KV_NAMESPACE_DASHBOARD)


def offer_lead_files(host: str, port: int, is_lead: bool) -> None:
    """Tells `_swarm_lead` where the lead's files are, and on the lead serves them from the first connection on."""
    with open(f"{ROOT}/ray/.lead-files", "w") as file:
        file.write("" if is_lead else f"{host}:{port}")
    if not is_lead:
        return
    listener = socket.create_server(("0.0.0.0", port), backlog=socket.SOMAXCONN)

    def serve() -> None:
        select.select([listener], [], [])
        sys.path.append(f"{ROOT}/swarm")
        from _swarm_lead import server

        server.accept_all(listener)

    threading.Thread(target=serve, daemon=True).start()


def add_autoscaler(node: types.ModuleType, settings: dict) -> None:
    """Runs `_swarm_scaling` once the head's processes have started."""
    sys.path.append(f"{ROOT}/swarm")
    from _swarm_scaling.autoscaler import Autoscaler

    sys.path.remove(f"{ROOT}/swarm")
    original = node.Node.start_ray_processes

    def start_ray_processes(self) -> None:
        original(self)
        autoscaler = Autoscaler(self.get_gcs_client(), settings["minNodes"], settings["maxNodes"], settings["idleMs"])
        threading.Thread(target=autoscaler.run, daemon=True).start()

    node.Node.start_ray_processes = start_ray_processes


def wait_for_node_entry(services):
    """Makes Ray find a node's entry sooner. Its own function sleeps for 1 s in C++ between two tries, so it is called
    only once the entry exists. From then on drivers can connect, which `UP_FILE` tells them."""
    original = services.get_node

    def get_node(gcs_address, node_id):
        client = services.GcsClient(address=gcs_address)
        wanted = services.GetAllNodeInfoRequest.NodeSelector(node_id=services.NodeID.from_hex(node_id).binary())
        deadline = time.monotonic() + NODE_ENTRY_TIMEOUT_S
        while not client.get_all_node_info(timeout=NODE_ENTRY_TIMEOUT_S, node_selectors=[wanted]):
            if time.monotonic() > deadline:
                break
            time.sleep(CONNECT_EVERY_S)
        node = original(gcs_address, node_id)
        open(UP_FILE, "w").close()
        return node

    services.get_node = get_node


def skip_wait_for_head(node):
    """Lets workers start at the same time as the head. A worker's `ray start` waits until the head's raylet is
    registered, only to learn its folders. Here each member has its own, and the GCS knows the session's name
    as soon as it answers."""

    def head_info(gcs_client, **_):
        name = node.ray._private.utils.internal_kv_get_with_retry(
            gcs_client, "session_name", node.ray_constants.KV_NAMESPACE_SESSION, num_retries=SESSION_NAME_RETRIES
        )
        folder = next(arg for arg in sys.argv if arg.startswith("--temp-dir=")).partition("=")[2]
        # Ray would spill to the head's folder, which has another path if either sandbox has no mount namespace.
        os.environ.setdefault("RAY_object_spilling_directory", os.path.join(folder, name.decode(), "spill"))
        state = node.GcsNodeInfo.GcsNodeState.ALIVE
        return [types.SimpleNamespace(state=state, temp_dir=folder, session_dir=os.path.join(folder, name.decode()))]

    node.get_all_node_info_until_retrieved = head_info


def keep_own_folder(node: types.ModuleType) -> None:
    """Up to 2.54, a worker ignores `--temp-dir` and takes the head's path, which a sandbox without a mount namespace
    does not have."""
    original = node.Node._init_temp

    def init_temp(self) -> None:
        self._ray_params.temp_dir = f"{ROOT}/ray/t"
        original(self)
        os.environ.setdefault("RAY_object_spilling_directory", self._session_dir)

    node.Node._init_temp = init_temp


def import_ray_start(utils):
    """Imports the module with `ray start`, and no more than this command needs."""
    # Ray finds out what is installed by importing it. In the managed environment everything is.
    utils.get_dashboard_dependency_error = utils.get_ray_client_dependency_error = lambda: None
    # None stands for a module that cannot be imported.
    sys.modules.update(dict.fromkeys(UNUSED_COMMANDS))
    import ray.scripts.scripts as scripts

    for name in UNUSED_COMMANDS:
        del sys.modules[name]
    return scripts


def fork_log_monitor():
    sys.path.append(f"{ROOT}/swarm")
    from _swarm_ray.log_monitor import LogMonitor

    sys.path.remove(f"{ROOT}/swarm")
    return LogMonitor()


def store_arguments(args):
    """Puts Ray's object store on disk if /dev/shm has no room for it, since Ray would refuse to start a large one.

    Most containers have a small /dev/shm, and a program may have filled it before Ray starts on demand.
    """
    size = next(int(arg.partition("=")[2]) for arg in args if arg.startswith("--object-store-memory="))
    with contextlib.suppress(OSError):
        space = os.statvfs(f"{ROOT}/dev/shm")
        if space.f_bavail * space.f_frsize >= size:
            return [f"--plasma-directory={ROOT}/dev/shm"]
    return [f"--plasma-directory={ROOT}/ray/t"]


def run_ray(messages):
    os.environ["RAY_enable_worker_prestart"] = "1"
    hard = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (hard, hard))
    # The imports make no garbage, and looking for some would take a sixth of their time.
    gc.disable()
    import ray._private.node
    import ray._private.services
    import ray._private.utils

    gc.freeze()
    gc.enable()
    log_monitor = fork_log_monitor()
    scripts = import_ray_start(ray._private.utils)
    for module in (ray._private.node, ray._private.services, ray._private.utils):
        module.time = ShortSleeps()
    if IS_MANAGED:
        wait_for_node_entry(ray._private.services)
    if ray_minor() < (2, 55):
        keep_own_folder(ray._private.node)
    else:
        skip_wait_for_head(ray._private.node)
    report(event="ready")
    line = messages.readline()
    if not line:
        return
    message = json.loads(line)
    del line
    waits = (message.get("helpersAfterS", 0), message.get("logsAfterS", 0))
    wrap_process_start(ray._private.services, log_monitor, *waits, message.get("defersEnvAgent", False))
    skip_servers(ray._private.node, message.get("dashboardPort"))
    os.environ.update(message.get("env", {}))
    if lead := message.get("leadFiles"):
        offer_lead_files(lead["host"], lead["port"], lead["isLead"])
    if "autoscaler" in message:
        add_autoscaler(ray._private.node, message["autoscaler"])
    if message.get("givesWay"):
        os.sched_setscheduler(0, os.SCHED_BATCH, os.sched_param(0))
    if "waitFor" in message:
        wait_for_port(message["waitFor"]["host"], message["waitFor"]["port"])
    if "announce" in message:
        address = (message["announce"]["host"], message["announce"]["port"])
        threading.Thread(target=report_listening, args=address, daemon=True).start()
    sys.argv = ["ray", *message["args"], *store_arguments(message["args"])]
    scripts.main()


def pass_on_message(child, pipe):
    """Waits for the start message and passes it to the child that runs Ray. What a program needs before it calls
    `ray.init` is made at once, while the child may still be busy with its imports."""
    ended = pidfd_open(child)
    is_there = 0 in select.select([0, ended], [], [])[0]
    os.close(ended)
    line = sys.stdin.buffer.readline() if is_there else b""
    os.dup2(os.open("/dev/null", os.O_RDONLY), 0)
    with contextlib.suppress(BrokenPipeError), os.fdopen(pipe, "wb") as file:
        if not line.endswith(b"\n"):
            return
        message = json.loads(line)
        os.makedirs(f"{ROOT}/ray/output", exist_ok=True)
        write_token(message.pop("token"))
        report(event="open")
        file.write(json.dumps(message).encode())


def main():
    read_end, write_end = os.pipe()
    child = os.fork()
    if child == 0:
        os.close(write_end)
        os.dup2(os.open("/dev/null", os.O_RDONLY), 0)
        return run_ray(os.fdopen(read_end, "rb"))
    # Slurm signals every process, and the sandbox has to outlast the program.
    signal.signal(signal.SIGTERM, signal.SIG_IGN)
    os.close(read_end)
    pass_on_message(child, write_end)
    status = os.waitpid(child, 0)[1]
    report(event="ended", code=os.waitstatus_to_exitcode(status))
    while True:
        signal.pause()


main()
