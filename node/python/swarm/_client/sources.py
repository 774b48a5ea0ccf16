"""What the source text of a module tells about its variables."""

from __future__ import annotations

import ast
import functools
import inspect
import types
from collections import Counter
from collections.abc import Iterable, Iterator
from typing import Any

from _swarm_call import fingerprints, pickling

_FUNCTIONS = (ast.FunctionDef, ast.AsyncFunctionDef)
# Code with these may bind names that its text does not show.
_DYNAMIC = {"*", "globals", "locals", "vars", "setattr", "exec", "__dict__", "modules"}


def names_in(codes: Iterable[types.CodeType]) -> set[str]:
    """The globals, attributes and modules that code names, and its strings."""
    names: set[str] = set()
    for code in codes:
        names.update(part for name in code.co_names for part in name.split("."))
        for constant in code.co_consts:
            each = constant if isinstance(constant, (tuple, frozenset)) else (constant,)
            names.update(text for text in each if isinstance(text, str))
    return names


class Source:
    """The text of a module. Paths are those below the module."""

    def __init__(self, text: bytes) -> None:
        try:
            self._tree = ast.parse(text)
            code = compile(self._tree, "<module>", "exec", dont_inherit=True)
        except (SyntaxError, ValueError):
            self._tree, code = ast.parse(""), compile("", "<module>", "exec")
        inner = list(pickling.inside(code))
        self.names = names_in([code, *inner])
        self.names_in_functions = names_in(each for each in inner if each.co_flags & inspect.CO_OPTIMIZED)

    def contradicts(self, path: tuple[str, ...], value: Any) -> bool:
        """Whether importing the module cannot have given a variable this value."""
        body = self._tree.body
        for name in path[:-1]:
            owner = _only_binding(body, name)
            if not isinstance(owner, ast.ClassDef):
                return False
            body = owner.body
        binding = _only_binding(body, path[-1])
        if isinstance(binding, (ast.Assign, ast.AnnAssign)) and binding.value is not None:
            try:
                literal = ast.literal_eval(binding.value)
            except (ValueError, TypeError):
                return False
            # Such as a slot or a field, which a class makes of a default.
            if len(path) > 1 and hasattr(type(value), "__get__"):
                return False
            return fingerprints.portable(literal, "/") != fingerprints.portable(value, "/")
        if isinstance(binding, _FUNCTIONS) and not binding.decorator_list:
            code = getattr(getattr(value, "__func__", value), "__code__", None)
            return code is None or (code.co_name, code.co_firstlineno) != (binding.name, binding.lineno)
        is_bound = any(path[-1] in _bound(statement) for statement in body)
        # Decorators and metaclasses add members to a class, which begin with an underscore or are no plain data.
        is_data = not path[-1].startswith("_") and type(value) in (*fingerprints.SCALARS, list, dict, set, tuple)
        return not is_bound and (is_data if len(path) > 1 else not self.names & _DYNAMIC)

    def assigned(self) -> set[str]:
        """The variables that the module is sure to have after its import."""
        nodes = ast.walk(self._tree)
        deleted = {node.id for node in nodes if isinstance(node, ast.Name) and isinstance(node.ctx, ast.Del)}
        statements = (each for each in self._tree.body if isinstance(each, ast.Assign))
        targets = {target.id for each in statements for target in each.targets if isinstance(target, ast.Name)}
        return {name for name in targets - deleted if not name.startswith("__")}

    def derived(self, changed: set[str]) -> set[tuple[str, ...]]:
        """The variables that the import computes from those with these names."""
        return set(_derived(self._tree.body, (), set(changed)))


@functools.lru_cache(maxsize=1024)
def read(text: bytes) -> Source:
    return Source(text)


def _derived(body: list[ast.stmt], owner: tuple[str, ...], changed: set[str]) -> Iterator[tuple[str, ...]]:
    for statement in body:
        if not _mentions(statement, changed):
            continue
        if isinstance(statement, ast.ClassDef):
            yield from _derived(statement.body, (*owner, statement.name), changed)
        elif isinstance(statement, _FUNCTIONS):
            if _mentions(statement.args, changed):
                yield from ((*owner, statement.name, name) for name in ("__defaults__", "__kwdefaults__"))
        else:
            yield from ((*owner, name) for name in _bound(statement))
        changed.update(_bound(statement))


def _mentions(tree: ast.AST, names: set[str]) -> bool:
    return any(getattr(node, field, None) in names for node in ast.walk(tree) for field in ("id", "attr", "name"))


def _only_binding(body: list[ast.stmt], name: str) -> ast.stmt | None:
    found = [statement for statement in body if name in _bound(statement)]
    if len(found) != 1 or _bound(found[0]) != Counter([name]):
        return None
    return found[0]


@functools.lru_cache(maxsize=4096)
def _bound(node: ast.AST) -> Counter[str]:
    """The names that a statement binds in its own scope."""
    if isinstance(node, (*_FUNCTIONS, ast.ClassDef)):
        return Counter([node.name])
    if isinstance(node, ast.alias):
        return Counter([(node.asname or node.name).partition(".")[0]])
    if isinstance(node, ast.Name):
        return Counter([node.id] if isinstance(node.ctx, ast.Store) else [])
    return sum(map(_bound, ast.iter_child_nodes(node)), Counter())
