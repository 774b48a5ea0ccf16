import { execFileSync } from 'node:child_process'
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import test from 'ava'
import { addBytecode } from './bytecode.ts'

const PYTHON = execFileSync('python3', ['-c', 'import sys; print(sys.executable)'], { encoding: 'utf8' }).trim()

test('a Python that cannot write bytecode finds that of Swarm’s modules', async (t) => {
  const cwd = mkdtempSync(join(tmpdir(), 'swarm-bytecode-'))
  t.teardown(() => rmSync(cwd, { recursive: true }))
  mkdirSync(join(cwd, '_swarm_hooks'))
  writeFileSync(join(cwd, '_swarm_hooks/finder.py'), 'value = 7\n')
  await addBytecode(PYTHON, cwd)
  const program = `import importlib.machinery as m
m.SourceFileLoader.source_to_code = None
from _swarm_hooks import finder
print(finder.value)`
  t.is(execFileSync(PYTHON, ['-B', '-c', program], { cwd, env: {}, encoding: 'utf8' }), '7\n')
})

test('a job starts without bytecode if it cannot be compiled', async (t) => {
  await t.notThrowsAsync(addBytecode('/missing/python'))
})
