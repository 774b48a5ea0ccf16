"""Names the differences between a remote call and the local one that Swarm cannot remove."""

from __future__ import annotations

import ast
import contextlib
import filecmp
import linecache
import os
import re
import sys
import types
from collections.abc import Iterable, Iterator, Mapping
from typing import Any

from swarm._client import project

_READS_ENVIRONMENT = {"environ", "getenv"}
_READS_ARGUMENTS = {"argv", "parse_args", "parse_known_args"}
_SEEDS = {"seed", "manual_seed", "set_seed", "seed_everything"}
_SETTER = re.compile(
    r"\.(set(_\w+|err|context|locale|recursionlimit)|(basic|dict|file)Config|(config|rcParams)\.update|style\.use)$"
)
# Without a configuration, `logging` drops these messages.
_LOGS = {"info", "debug"}
_ACCEPTED_BY = {"missing": "accept_loss=True", "wrong": "strict=False"}
_said: set[str] = set()


def say(notices: Iterable[str]) -> None:
    """Prints each once. They are no `warnings`, which many programs turn off."""
    for text in notices:
        if text not in _said:
            _said.add(text)
            print(f"swarm: {text}", file=sys.stderr, flush=True)


def before(names: set[str], sent: set[str], env: Mapping[str, Any]) -> Iterator[str]:
    """Of state outside the project, which is never sent. `names` are in the code of the call, and `sent` its functions."""
    if names & _READS_ARGUMENTS and sys.argv[1:] and "ipykernel" not in sys.modules:
        yield "the job does not get this script's command line: pass what the function needs as arguments"
    if names & _READS_ENVIRONMENT:
        for name in sorted(names.intersection(os.environ).difference(env, "_")):
            yield f'the environment variable {name} is set here, but not passed to the job: env={{"{name}": None}} passes it'
    script = vars(sys.modules["__main__"])
    used = {_library_of(script.get(name)) for name in names} - {"", "logging"}
    if names & _LOGS:
        used.add("logging")
    nodes = list(_nodes_of(script, sent))
    imported = {(node.asname or node.name).partition(".")[0] for node in nodes if isinstance(node, ast.alias)}
    for node in nodes:
        if isinstance(node, (ast.Attribute, ast.Subscript)) and isinstance(node.ctx, ast.Store):
            if _library_of(script.get(_root(node))) in used and not ast.unparse(node).startswith("os.environ["):
                yield f"`{ast.unparse(node)}` belongs to a library and is not sent to the job: set it inside the function"
        elif isinstance(node, ast.Call) and ast.unparse(node.func).rpartition(".")[2] in _SEEDS:
            # Any library may draw random numbers, so it does not matter whether the function itself does.
            text, root = ast.unparse(node.func), _root(node.func)
            is_global = isinstance(node.func, ast.Name) or root in imported or _library_of(script.get(root))
            if is_global and text.rpartition(".")[2] not in names:
                yield f"`{text}(…)` does not seed the job: call it inside the function"
        # A call whose value is used, such as `pd.read_csv(…).set_index(…)`, is no setting.
        elif isinstance(node, ast.Expr) and isinstance(node.value, ast.Call):
            text, library = ast.unparse(node.value.func), _library_of(script.get(_root(node.value)))
            if _SETTER.search(text) and text.rpartition(".")[2] not in names and library in used:
                yield f"`{text}(…)` has no effect in the job: call it inside the function"


def after(ended: Mapping[str, Any], name: str, computed: Mapping[str, str]) -> Iterator[str]:
    """Of what the job has noted. `computed` has the fingerprints that variables had here."""
    for variable, there in ended.get("imported", {}).items():
        if computed.get(variable, there) != there:
            yield f"`{variable}` has a different value in the job, which recomputes it on import"
    for what in ended.get("changed", ()):
        if isinstance(what, str) and what.isprintable():
            yield f"{name} modified {what} in the job, but not locally: return the values that you need"
    if ended.get("changed") and ended.get("has_views"):
        yield f"numpy arrays that share memory here are separate copies in the job: make the views inside {name}"


def of_outside(paths: list[str], has_data: bool) -> Iterator[str]:
    """A search below such a path finds nothing in a job, and raises no error. Data sets are in `/data`."""
    paths = [path for path in paths if not (has_data and f"{path}/".startswith("/data/"))]
    if paths:
        more = f" and {len(paths) - 3} more" if len(paths) > 3 else ""
        yield (
            f"not uploaded, because outside the working directory: {', '.join(paths[:3])}{more}. "
            'To read a folder in the job, pass data={"NAME": FOLDER} and use swarm.data.folder("NAME")'
        )


def of_packages(result: Mapping[str, Any]) -> Iterator[str]:
    """`result` is the node's answer about an ended job."""
    changes = [each for each in result.get("packageChanges", ()) if each.isprintable()]
    if changes:
        yield f"packages differ from those of the project: {'; '.join(changes)}"


def of_run(view: Mapping[str, Any]) -> Iterator[str]:
    yield from (model["warning"] for model in view.get("cachedModels", ()))
    yield from (hazard["warning"] for hazard in view.get("hazards", ()) if hazard.get("kind") != "missing")


def verdict(view: Mapping[str, Any]) -> str:
    """Why the node counts a job's result or a map as failed, although its program succeeded. Empty if it does not."""
    failing = [(each.get("kind"), each["warning"]) for each in view.get("hazards", ()) if each.get("fails")]
    text = "; ".join(f"incomplete result: {warning}" if kind == "missing" else warning for kind, warning in failing)
    fields = " and ".join(field for kind, field in _ACCEPTED_BY.items() if kind in dict(failing))
    return "".join(filter(str.isprintable, text)) + (fields and f". To accept that, pass {fields}")


def of_missing(job: str, result: Mapping[str, Any]) -> Iterator[str]:
    for each in result.get("hazards", ()):
        if each.get("kind") == "missing":
            yield f"the result of {job} is incomplete: {''.join(filter(str.isprintable, each['warning']))}"


def of_absent_files(job: str, result: Mapping[str, Any]) -> Iterator[str]:
    def why(row: Mapping[str, Any]) -> str:
        return "".join(filter(str.isprintable, f"{row['name']}: {row['reason']}"))

    yield from of_missing(job, result)
    for each in result["providers"]:
        if paths := [top["path"] for top in each.get("writtenOutside", ()) if top["path"].isprintable()]:
            yield f"{job} wrote outside its results, to {', '.join(paths[:3])}: write to the working directory to get such files"
    for each in result.get("dropped", ()):
        yield f"{job} lost the provider {why(each)}"


def of_files(folder: str, name: str) -> Iterator[str]:
    """Of files here that a local call would have overwritten. `folder` has those that came back."""
    stale = []
    for parent, _, files in os.walk(folder):
        for path in (os.path.join(parent, file) for file in files):
            here = os.path.relpath(path, folder)
            with contextlib.suppress(OSError):
                if here.isprintable() and os.path.isfile(here) and not filecmp.cmp(here, path, shallow=False):
                    stale.append(here)
    if stale:
        more = f" and {len(stale) - 3} more" if len(stale) > 3 else ""
        yield f"{name} has written {', '.join(sorted(stale)[:3])}{more} in the job, but not here: the new version is in {folder}"


def _nodes_of(script: Mapping[str, Any], sent: set[str]) -> Iterator[ast.AST]:
    """The script or the cells of the notebook, without the functions that run in jobs."""
    for text in ["".join(linecache.getlines(script.get("__file__") or "")), *map(str, script.get("In", ()))]:
        try:
            waiting: list[ast.AST] = [ast.parse(text)]
        except (SyntaxError, ValueError):
            continue
        for node in waiting:
            is_job = any("job" in ast.unparse(each) for each in getattr(node, "decorator_list", ()))
            if not is_job and not (isinstance(node, (ast.FunctionDef, ast.AsyncFunctionDef)) and node.name in sent):
                yield node
                waiting += ast.iter_child_nodes(node)


def _root(node: ast.expr) -> str:
    while isinstance(node, (ast.Attribute, ast.Subscript, ast.Call)):
        node = node.func if isinstance(node, ast.Call) else node.value
    return node.id if isinstance(node, ast.Name) else ""


def _library_of(value: Any) -> str:
    """The library that a module, a class or a function belongs to. Empty for the user's own, and for other values."""
    is_code = isinstance(value, (type, types.FunctionType, types.BuiltinFunctionType))
    module = sys.modules.get(value.__module__) if is_code else value
    if isinstance(module, types.ModuleType) and hasattr(module, "__file__") and not project.is_own(module):
        return module.__name__.partition(".")[0]
    return ""
