"""`conda` and `activate` for the job's scripts. The job has one environment, which is always active."""

import shlex
from pathlib import Path

TOOLS = ("conda", "mamba", "micromamba")

COMMAND = r"""
refuse() {
  echo "conda: $1" >&2
  [ -z "$SWARM_SLURM_STATE" ] || echo "conda: $1" > "$SWARM_SLURM_STATE/failure"
  exit 125
}
check() {
  [ "$1" = "$prefix" ] || [ "$(basename -- "$1")" = "$name" ] ||
    refuse "the job has no environment '$1': pass a file with 'name: $(basename -- "$1")' to --requirements"
}
other() {
  [ ! -x "$prefix/bin/${0##*/}" ] || exec "$prefix/bin/${0##*/}" "$@"
  case "$1 $2" in
    "info "* | "list "* | "config "* | "clean "* | "env list" | "env export" | "--version " | "-V ")
      echo "conda: '$*' is not available in a job" >&2; exit 1;;
    *) refuse "'$*' is not available in a job: remove it, and list the packages in environment.yml";;
  esac
}
case "$1 $2" in
  "activate "*) shift; for word; do case $word in -*) ;; *) check "$word";; esac; done;;
  "deactivate "* | "init "*) ;;
  shell*" hook") cat "$base/etc/profile.d/conda.sh";;
  "info --base") echo "$base";;
  "run "*)
    shift
    while :; do
      case $1 in
        -n | --name | -p | --prefix) check "$2"; shift;;
        --name=* | --prefix=*) check "${1#*=}";;
        --no-capture-output | --live-stream) ;;
        --) shift; break;;
        -*) refuse "run $1 is not available in a job: call the program directly";;
        *) break;;
      esac
      shift
    done
    exec "$@";;
  *) other "$@";;
esac
"""

# A script without `set -e` would continue after a refusal, with the wrong packages.
FUNCTION = """() {
  command TOOL "$@" || { set -- $?; case $1:$- in *i*) ;; 125:*) exit 1;; esac; return "$1"; };
};
"""


def install_commands(prefix: Path, name: str) -> Path:
    """Returns a directory with the layout of conda's base environment."""
    base = prefix / "swarm-base"
    values = {"prefix": prefix, "base": base, "name": name}
    header = "#!/bin/sh\n" + "".join(f"{key}={shlex.quote(str(value))}\n" for key, value in values.items())
    hook = "".join(tool + FUNCTION.replace("TOOL", tool) for tool in TOOLS)
    files = {
        **{f"bin/{tool}": header + COMMAND for tool in TOOLS},
        "bin/activate": f'{hook}conda activate "$@"\n',
        "bin/deactivate": "",
        "etc/profile.d/conda.sh": hook,
    }
    for path, text in files.items():
        file = base / path
        file.parent.mkdir(parents=True, exist_ok=True)
        file.write_text(text)
        file.chmod(0o755)
    return base
