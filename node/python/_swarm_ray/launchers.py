"""Gives launchers the flags with which they start one training on all members of a job.

Most launchers read variables (`node/lease/work/rank-variables.ts`). accelerate and DeepSpeed know only flags. Those of Swarm
come first on the command line, so that the user's own count.
"""

import functools
import os
import re
import sys

from _swarm_hooks.finder import stop
from _swarm_ray import total

# The first release whose launcher can do without SSH.
_DEEPSPEED_WITHOUT_SSH = (0, 14, 5)
_PLACE = ("NODE_RANK", "MASTER_ADDR", "MASTER_PORT")
_THIS_MACHINE = ("localhost", "127.", "[::1]")
# Set to MASTER_PORT once this process or a parent of it has joined a process group there.
_USED_PORT = "SWARM_USED_MASTER_PORT"
# Set if a dynamic rendezvous numbers the members in its own order.
ANY_ORDER = "SWARM_ANY_MEMBER_ORDER"


def prepare(argv):
    """Adds flags to `argv` if the program is a launcher."""
    try:
        _prepare(argv, _name(argv))
    except Exception as error:
        stop(f"cannot tell the launcher about the other providers: {error!r}. Check its flags and its config file")


def prepare_embedded_accelerate(module):
    """For commands such as `trl sft`, which call `accelerate.commands.launch` as a library."""
    make_parser = getattr(module, "launch_command_parser", None)
    if make_parser is None:
        return

    @functools.wraps(make_parser)
    def launch_command_parser(*args, **settings):
        parser = make_parser(*args, **settings)
        parse = parser.parse_args

        def parse_args(args=None, namespace=None):
            # Accelerate's own command parses `sys.argv`, which has the flags already.
            if args is None:
                return parse(args, namespace)
            argv = ["accelerate", "launch", *args]
            prepare(argv)
            return parse(argv[2:], namespace)

        parser.parse_args = parse_args
        return parser

    module.launch_command_parser = launch_command_parser


def note_process_group(module):
    """A command that parses Transformers' `TrainingArguments` joins a process group before it launches its workers."""
    original = module.init_process_group
    # A worker that such a command starts without a launcher.
    if _USED_PORT in os.environ and "TORCHELASTIC_RUN_ID" not in os.environ and os.environ.get("LOCAL_RANK", "0") == "0":
        _avoid_used_port()

    @functools.wraps(original)
    def init_process_group(*args, **settings):
        port = os.environ[_USED_PORT] = os.environ.get("MASTER_PORT", "")
        # For torchrun, if this process calls it as a library.
        if port == os.environ.get("PET_MASTER_PORT"):
            os.environ["PET_MASTER_PORT"] = str(int(port) + 1)
        return original(*args, **settings)

    module.init_process_group = init_process_group


def _avoid_used_port():
    port = os.environ.get("MASTER_PORT")
    if port and os.environ.get(_USED_PORT) == port:
        os.environ["MASTER_PORT"] = os.environ["PET_MASTER_PORT"] = str(int(port) + 1)


def _name(argv):
    if argv[0] != "-m":
        return os.path.basename(argv[0])
    # `orig_argv` came with Python 3.10.
    words = getattr(sys, "orig_argv", None)
    if words is None:
        with open("/proc/self/cmdline", "rb") as file:
            words = os.fsdecode(file.read()).split("\0")[:-1]
    # The module stands before its arguments, and may be joined to the option, as in `-umtorch.distributed.run`.
    return re.sub(r"^-\w*?m", "", words[-len(argv)])


def _prepare(argv, name):
    launcher, command = _LAUNCHERS.get(name, (None, None))
    first = 1 if command is None else 2
    if launcher is None or argv[1:first] != [command][: first - 1]:
        return
    if "SWARM_NODE_RANK" not in os.environ:
        if "SWARM_MPI_HOSTS" in os.environ:
            print(f"swarm: {name} starts workers on one provider only. Add --per-node to use all", file=sys.stderr)
        return
    nodes = _node_count()
    if nodes < 2:
        return
    if "SWARM_GPUS_PER_NODE" not in os.environ:
        _say(f"{name} gets no flags for the other providers: NNODES is set, but not the variables of --per-node")
        return
    _avoid_used_port()
    given = _given(argv[first:])
    if given.get("rdzv_backend", os.environ.get("PET_RDZV_BACKEND", "static")) != "static":
        os.environ[ANY_ORDER] = "1"
    flags = launcher(given, nodes, int(os.environ["SWARM_GPUS_PER_NODE"]))
    if launcher is _accelerate and total.counts() and "num_processes" in given:
        _remove_process_count(argv)
    argv[first:first] = flags
    if flags and launcher is not _torchrun:
        _say(f"{' '.join([name, *argv[1:first]])} also gets {' '.join(flags)}")
    if launcher is _accelerate and len(set(total.counts())) > 1:
        _say(f"accelerate divides --num_processes by the machines, and the job has {sum(total.counts())} ranks")


def _remove_process_count(argv):
    """The user's total is right, but accelerate would divide it evenly among the members."""
    at = next(at for at, word in enumerate(argv) if re.match("--num[-_]processes(=|$)", word))
    del argv[at : at + (1 if "=" in argv[at] else 2)]


def _node_count():
    """A script may have set a range such as `1:4` for torchrun."""
    counts = (os.environ.get(name, "") for name in ("NNODES", "PET_NNODES", "SWARM_NUM_NODES"))
    return int(next(filter(str.isdecimal, counts))) if "NNODES" in os.environ else 1


def _given(words):
    """The launcher's flags with their values. What follows the script belongs to the script."""
    given = {}
    before = ""
    for word, after in zip(words, [*words[1:], ""]):
        if word.startswith("-"):
            name, _, value = word.lstrip("-").partition("=")
            given[name.replace("-", "_")] = value or after
        elif word.endswith(".py") or not before.startswith("-"):
            break
        before = word
    return given


def _place(given, *flags):
    """The values of this member's rank and of the address and port of rank 0, each behind the launcher's flag."""
    words = []
    for flag, name in zip(flags, _PLACE):
        value = os.environ.get(name) or os.environ.get(f"PET_{name}")
        if value:
            words += [flag, value]
        elif flag[2:] not in given:
            stop(f"cannot tell the launcher about the other providers: {name} was unset. Keep it, or pass {flag}")
    return words


def _accelerate(given, nodes, gpus):
    """Rank and address are never the user's, not even in a file: they are known only now."""
    flags = _place(given, "--machine_rank", "--main_process_ip", "--main_process_port")
    config = _accelerate_config(given.get("config_file"))
    flags += (_accelerate_total if total.counts() else _accelerate_size)(given, config, nodes, max(1, gpus))
    if gpus == 0 and not given.keys() & {"cpu", "multi_gpu", "tpu", "use_deepspeed", "use_fsdp"}:
        flags += ["--cpu"]
    if "use_deepspeed" in given or config.get("distributed_type") == "DEEPSPEED":
        flags += ["--deepspeed_multinode_launcher", "standard"]
    return flags


def _accelerate_size(given, config, nodes, own):
    flags = []
    machines, processes = (int(given.get(name) or config.get(name, 0)) for name in ("num_machines", "num_processes"))
    # A number that fits one member comes from a command for one machine. accelerate then starts as many on each.
    if machines < 2 and "num_machines" not in given and not 0 < processes <= own:
        machines = nodes
        flags += ["--num_machines", str(machines)]
    if machines > 1 and processes == 0:
        flags += ["--num_processes", str(machines * own)]
    return flags


def _accelerate_total(given, config, nodes, own):
    """accelerate starts `num_processes / num_machines` processes here, and torchrun's rendezvous adds them up."""
    total.require_value({**config, **given}, "num_processes", sum(total.counts()))
    total.require_value(given, "num_machines", nodes)
    flags = ["--num_machines", str(nodes), "--num_processes", str(nodes * own)]
    # Otherwise a member with one GPU would start no torchrun, and the others would wait for it.
    has_strategy = given.keys() & {"cpu", "multi_gpu", "tpu", "use_deepspeed", "use_fsdp", "use_megatron_lm"}
    if not has_strategy and config.get("distributed_type", "NO") == "NO":
        flags += ["--multi_gpu"]
    return flags


def _accelerate_config(file):
    """What matters here of the file that `accelerate config` has written."""
    cache = os.environ.get("XDG_CACHE_HOME", os.path.expanduser("~/.cache"))
    folder = os.path.join(os.environ.get("HF_HOME", os.path.join(cache, "huggingface")), "accelerate")
    files = [file] if file else [os.path.join(folder, f"default_config.{kind}") for kind in ("yaml", "json")]
    for each in filter(os.path.isfile, files):
        with open(each, encoding="utf-8") as text:
            fields = r"""^[\s{"']*(num_machines|num_processes|distributed_type)["']?\s*:\s*["']?(\w+)"""
            return {name: value for name, value in re.findall(fields, text.read(), re.MULTILINE) if value != "null"}
    return {}


def _deepspeed(given, nodes, gpus):
    """By default its launcher starts all processes by SSH. Here each member starts its own."""
    if given.keys() & {"include", "i", "exclude", "e", "launcher", "no_ssh"} or given.get("num_nodes") == "1":
        return []
    import tempfile

    # An old release whose version is unknown rejects the flags.
    have = _deepspeed_version()
    if have and tuple(map(int, re.findall(r"\d+", have)[:3])) < _DEEPSPEED_WITHOUT_SSH:
        _say(f"DeepSpeed {have} trains separately on each provider. Use `torchrun` instead of `deepspeed`")
        return []
    slots = total.counts() or [max(1, gpus)] * nodes
    if total.counts():
        total.require_value(given, "num_nodes", nodes)
        # DeepSpeed applies this number to every host.
        for count in slots:
            total.require_value(given, "num_gpus", count)
    with tempfile.NamedTemporaryFile("w", prefix="swarm-hostfile-", delete=False) as file:
        file.writelines(f"rank{rank} slots={count}\n" for rank, count in enumerate(slots))
    return ["--no_ssh", "--hostfile", file.name, *_place(given, "--node_rank", "--master_addr", "--master_port")]


def _deepspeed_version():
    """None for an editable installation that is not on the path yet, since Python is still starting."""
    try:
        from importlib.metadata import distributions
    except ImportError:
        # Python 3.7
        return None
    return next((each.version for each in distributions(name="deepspeed")), None)


def _torchrun(given, nodes, gpus):
    """It reads variables, but some flags are for one machine alone."""
    endpoint = given.get("rdzv_endpoint", "")
    is_local = "standalone" in given or endpoint.startswith(_THIS_MACHINE)
    if total.counts():
        total.require_value(given, "nproc_per_node", gpus)
        total.require_value(given, "nnodes", nodes)
    if not is_local and given.get("nnodes") not in ("1", "1:1"):
        return []
    flag = "--standalone" if "standalone" in given else f"--rdzv-endpoint={endpoint}" if is_local else "--nnodes=1"
    if total.counts():
        total.refuse(f"each would train separately because of {flag}", "Remove that flag")
    _say(f"each of the {nodes} providers trains separately because of {flag}. Remove it for multi-node training")
    # The program must not look for the others either.
    for name in ("NNODES", "PL_TRAINER_NUM_NODES", "LT_NUM_NODES"):
        os.environ.pop(name, None)
    return ["--nnodes", "1", "--node-rank", "0", "--master-addr", "127.0.0.1"]


def _say(text):
    if os.environ.get("SWARM_NODE_RANK") == "0":
        print(f"swarm: {text}", file=sys.stderr, flush=True)


# Launchers by the name of their script or module, and the subcommand that starts a training.
_LAUNCHERS = {
    "accelerate": (_accelerate, "launch"),
    "accelerate.commands.accelerate_cli": (_accelerate, "launch"),
    "accelerate-launch": (_accelerate, None),
    "accelerate.commands.launch": (_accelerate, None),
    "deepspeed": (_deepspeed, None),
    "ds": (_deepspeed, None),
    "deepspeed.launcher.runner": (_deepspeed, None),
    "torchrun": (_torchrun, None),
    "torch.distributed.run": (_torchrun, None),
    "torch.distributed.launch": (_torchrun, None),
}
