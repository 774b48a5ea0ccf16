/** Which files mypy checks with the settings in pyproject.toml. */
import { existsSync, readFileSync } from 'node:fs'
import { copyFile, mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import test from 'ava'
import { execa } from 'execa'
import { parse } from 'smol-toml'
import { REQUIREMENTS } from './python-checks.ts'
import { environmentFor, pythonWith } from './python-tools.ts'
import { ROOT } from './root.ts'

const withMypy = existsSync(environmentFor(REQUIREMENTS)) ? test : test.skip

const settings = parse(readFileSync(join(ROOT, 'pyproject.toml'), 'utf8')) as { tool: { mypy: { exclude: string[] } } }
/** The other patterns are rules for what is not source. */
const filePatterns = settings.tool.mypy.exclude.filter((pattern) => /^\^.*\$$/.test(pattern))
const olderFiles = filePatterns.map((pattern) => pattern.slice(1, -1).replaceAll('\\.', '.'))

test('every older file that mypy excludes still exists, and is named in full', (t) => {
  t.true(olderFiles.length > 0)
  const missing = olderFiles.filter((file) => !existsSync(join(ROOT, file)))
  t.deepEqual(missing, [])
})

withMypy('[needs mypy, which `npm run check` installs] new files are checked in any directory', async (t) => {
  const root = await mkdtemp(join(tmpdir(), 'swarm-mypy-'))
  t.teardown(() => rm(root, { recursive: true }))
  const olderDirectories = [...new Set(olderFiles.map((file) => dirname(file)))]
  const newFiles = [
    'brand-new/program.py',
    'node/brand-new/tool.py',
    'node/python/swarm/new_agent.py',
    ...olderDirectories.map((directory, index) => `${directory}/new_${index}.py`)
  ]
  const notSource = [
    'node/test_tool.py',
    'node/fixtures/input.py',
    'testnet/examples/ordinary/sample.py',
    'dist/tool.py'
  ]
  for (const file of [...newFiles, ...olderFiles, ...notSource]) {
    await mkdir(join(root, dirname(file)), { recursive: true })
    // mypy reads a package's `__init__.py` for each of its modules, even if it is excluded.
    await writeFile(join(root, file), file.endsWith('__init__.py') ? '' : 'def unannotated(value):\n    return value\n')
  }
  for (const file of ['pyproject.toml', '.gitignore']) await copyFile(join(ROOT, file), join(root, file))

  const { all } = await execa(await pythonWith(REQUIREMENTS), ['-m', 'mypy'], { cwd: root, all: true, reject: false })
  const reported = [...all.matchAll(/^(\S+):1: error: .*\[no-untyped-def]$/gm)].map(([, file = '']) => file)
  t.deepEqual(reported.sort(), newFiles.sort(), all)
})
