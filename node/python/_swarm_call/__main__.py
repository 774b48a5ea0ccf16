"""Runs a function of `swarm.job` in its job, or one of `swarm.map` for each piece of its map.

`python -m _swarm_call` gets the function in the variable SWARM_CALL, or in a file beside this one if it is large. What it returns
or raises goes to a file in $SWARM_OUTPUT, or into the results of the pieces.
"""

from __future__ import annotations

import base64
import contextlib
import functools
import inspect
import io
import os
import pathlib
import pickle
import sys
import traceback
import zlib
from typing import IO, Any, Callable

from _swarm_call import LARGE, RAISED, RESULT, pickling


def main() -> int:
    call = _given()
    # Python finds the project's modules where the program found them that has made the call.
    sys.path[:0] = [os.path.normpath(os.path.join(pickling.WORK, path)) for path in call["paths"]]
    if call["pieces"]:
        _do_pieces(call)
        return 0
    notes: dict[str, Any] = {}
    ended = outcome(lambda: _observed(call, notes, *call["load"]()))
    path = os.path.join(os.environ["SWARM_OUTPUT"], RESULT)
    with open(f"{path}.part", "wb") as file:
        file.write(pickling.result(ended | notes))
    os.replace(f"{path}.part", path)
    if "value" in ended:
        return 0
    sys.stdout.flush()
    sys.stderr.write(RAISED + ended["traceback"])
    return 1


def outcome(work: Callable[[], Any]) -> dict[str, Any]:
    """What a function returns as `value`, or what it raises as `error`, pickled by itself, with the text of its `traceback`."""
    try:
        return {"value": _packed(work())}
    except BaseException as error:
        own = error.__traceback__
        while own is not None and own.tb_frame.f_code.co_filename == __file__:
            own = own.tb_next
        text = "".join(traceback.format_exception(type(error), error, own))
        try:
            data = pickling.result(error.with_traceback(None))
            pickling.loads(data)
        except Exception:
            # Some exceptions hold what cannot leave this machine.
            data = None
        return {"error": data, "traceback": text}


def _packed(value: Any) -> bytes:
    try:
        return pickling.result(value)
    except Exception as error:
        raise TypeError(f"the result cannot be serialized: {error}. Return numbers, strings, lists or arrays") from error


def _given() -> dict[str, Any]:
    """The description of the call. Its `load` unpickles the function, which follows it."""
    text = os.environ.pop("SWARM_CALL", None)

    def opened() -> IO[bytes]:
        if text is None:
            return pathlib.Path(__file__).with_name(LARGE).open("rb")
        return io.BytesIO(zlib.decompress(base64.b64decode(text)))

    def load() -> Any:
        with opened() as file:
            file.seek(start)
            return pickling.load(file)

    with opened() as file:
        call: dict[str, Any] = pickle.load(file)
        start = file.tell()
    return call | {"load": load}


def _run(function: Callable[..., Any], args: Any, kwargs: Any) -> Any:
    result = function(*args, **kwargs)
    if inspect.iscoroutine(result):
        import asyncio

        return asyncio.run(result)
    return result


def _observed(call: dict[str, Any], notes: dict[str, Any], function: Callable[..., Any], args: Any, kwargs: Any) -> Any:
    """Runs the function, and adds to `notes` how this differs from a local call."""
    from _swarm_call import effects

    notes["imported"] = effects.imported(call["compared"])
    before = effects.visible(function, args, kwargs, call["watched"])
    data = effects.data(function, args, kwargs)
    try:
        value = _run(function, args, kwargs)
    finally:
        after = effects.visible(function, args, kwargs, call["watched"])
        notes["changed"] = [name for name in after if after[name] != before.get(name)]
        notes["has_views"] = call["has_views"]
    notes["unreturned"] = effects.unreturned(data, notes["changed"], value)
    return value


def _do_pieces(call: dict[str, Any]) -> None:
    import swarm
    from _swarm_call import contents, effects, fingerprints

    # The standard output is that of the pieces.
    os.dup2(2, 1)
    load = functools.lru_cache(maxsize=1)(call["load"])
    outlines: dict[str, Any] | None = None
    # The data of `self` and of a partial's arguments.
    bound: dict[str, Any] = {}

    def run(item: Any, notes: dict[str, Any], ends_piece: bool) -> Any:
        nonlocal outlines
        # If the function cannot be loaded, each item says so.
        function = load()
        args = (item if isinstance(item, pathlib.Path) else pickling.loads(base64.b64decode(item)),)
        # Checked results are compared byte for byte, and notes on more than the item depend on what this worker ran before.
        if outlines is None and not call["is_checked"]:
            # In full only once for each worker: a function may hold a large model, and take a millisecond.
            try:
                return _observed(call, notes, function, args, {})
            finally:
                outlines = effects.outlines(function, call["watched"])
                bound.update(effects.data(function, (), {}))
        before, data = fingerprints.of(args), bound | {"argument 1": (args[0], contents.of(args[0]))}
        try:
            value = _run(function, args, {})
        finally:
            changed = [] if fingerprints.of(args) == before else ["argument 1"]
            if ends_piece and outlines is not None:
                earlier, outlines = outlines, effects.outlines(function, call["watched"])
                changed += [name for name in outlines if outlines[name] != earlier.get(name)]
            if changed:
                notes["changed"] = changed
        if lost := effects.unreturned(data, changed, value):
            notes["unreturned"] = lost
        return value

    def end(item: Any, ends_piece: bool) -> dict[str, Any]:
        notes: dict[str, Any] = {}
        return outcome(lambda: run(item, notes, ends_piece)) | notes

    # Files that modules write on import stay for all pieces only if they are written before the loop.
    with contextlib.suppress(BaseException):
        load()
    for piece in swarm.pieces():
        items = piece.lines if piece.path is None else [pickling.input_file(piece.path, call["files"][piece.number - 1])]
        ended = [end(item, at == len(items)) for at, item in enumerate(items, 1)]
        piece.done(f"{piece.number} {base64.b64encode(pickling.result(ended)).decode()}")


if __name__ == "__main__":
    sys.exit(main())
