/** The Python package `swarm` of every release so far: programs call it by these names and parameters. */
import { execFileSync } from 'node:child_process'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import test from 'ava'
import { holdsGolden } from '../core/_golden.ts'

const FOLDER = fileURLToPath(new URL('swarm', import.meta.url))

/** Prints all that programs can name; a parameter without a default has a `!`. */
const JOURNALED = `
import inspect, sys, types
sys.path.insert(0, sys.argv[1])
import swarm

def of(name, value):
    if isinstance(value, types.ModuleType):
        for each, inner in vars(value).items():
            if not each.startswith("_") and getattr(inner, "__module__", None) == value.__name__:
                of(f"{name}.{each}", inner)
    elif inspect.isclass(value):
        print(f"{name}: class")
        for each, inner in vars(value).items():
            if not each.startswith("_") and not issubclass(value, Exception):
                of(f"{name}.{each}", inner)
    elif inspect.isfunction(value):
        print(f"{name}: function")
        for at, one in enumerate(inspect.signature(value).parameters.values()):
            stars = {one.VAR_POSITIONAL: "*", one.VAR_KEYWORD: "**"}.get(one.kind, "")
            print(f"{name}.{stars}{one.name}{'!' if not stars and one.default is one.empty else ''}: parameter {at}")
    else:
        print(f"{name}: value")

for name in swarm.__all__:
    of(f"swarm.{name}", getattr(swarm, name))
`

/** Imports the class that version 0.1.0 told users to name in RAY_TRAIN_CALLBACKS. All of Ray's classes are doubles. */
const RECOVERY = `
import importlib.machinery, sys, types
class Ray(types.ModuleType):
    __path__ = []
    def __getattr__(self, name):
        return object
class Finder:
    def find_spec(self, name, path, target=None):
        return importlib.machinery.ModuleSpec(name, self) if name.partition(".")[0] == "ray" else None
    def create_module(self, spec):
        return Ray(spec.name)
    def exec_module(self, module):
        pass
sys.meta_path.insert(0, Finder())
sys.path.insert(0, sys.argv[1])
from swarm._ray_train import Recovery
print(callable(Recovery().after_controller_state_update))
`

test('programs that name `swarm._ray_train.Recovery` to Ray Train still get it', (t) => {
  t.is(execFileSync('python3', ['-I', '-B', '-c', RECOVERY, join(FOLDER, '..')], { encoding: 'utf8' }), 'True\n')
})

test('every function of the Python package is still there, with its parameters at their places', (t) => {
  const promises = execFileSync('python3', ['-I', '-B', '-c', JOURNALED, join(FOLDER, '..')], { encoding: 'utf8' })
  holdsGolden(t, new URL('python.golden.txt', import.meta.url), promises.trim().split('\n'))
})
