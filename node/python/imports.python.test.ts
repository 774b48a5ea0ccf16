/** The modules of the Python SDK do not import each other in a cycle. */
import { execFileSync } from 'node:child_process'
import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import test from 'ava'

/** Prints one cycle, if there is any. Imports inside functions and those for type checkers count too. */
const FIND_CYCLE = `
import ast, graphlib, importlib.util, pathlib, sys

root = pathlib.Path(sys.argv[1])
paths = [path.relative_to(root) for package in sys.argv[2:] for path in sorted((root / package).rglob("*.py"))]
modules = {".".join(path.with_suffix("").parts).removesuffix(".__init__"): path for path in paths}

def imports(path):
    for node in ast.walk(ast.parse((root / path).read_bytes())):
        if isinstance(node, ast.Import):
            yield from (alias.name for alias in node.names)
        elif isinstance(node, ast.ImportFrom):
            source = importlib.util.resolve_name("." * node.level + (node.module or ""), ".".join(path.parent.parts))
            for alias in node.names:
                submodule = f"{source}.{alias.name}"
                yield submodule if submodule in modules else source

try:
    graphlib.TopologicalSorter({name: list(imports(path)) for name, path in modules.items()}).prepare()
except graphlib.CycleError as error:
    print(" imports ".join(reversed(error.args[1])))
`

function findCycle(root: string, packages: string[]): string {
  return execFileSync('python3', ['-I', '-B', '-c', FIND_CYCLE, root, ...packages], { encoding: 'utf8' }).trim()
}

test('the Python SDK has no import cycle', (t) => {
  t.is(findCycle(import.meta.dirname, ['swarm', '_swarm_call']), '')
})

test('a cycle is found through a package, a relative import and an import inside a function', async (t) => {
  const root = await mkdtemp(join(tmpdir(), 'swarm-imports-'))
  t.teardown(() => rm(root, { recursive: true }))
  await mkdir(join(root, 'app'))
  await writeFile(join(root, 'app', '__init__.py'), 'from app.first import value\n')
  await writeFile(join(root, 'app', 'first.py'), 'from . import second\n')
  await writeFile(join(root, 'app', 'second.py'), 'def load():\n    import app\n')
  t.is(findCycle(root, ['app']), 'app imports app.first imports app.second imports app')
})
