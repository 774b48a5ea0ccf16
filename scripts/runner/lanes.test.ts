import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import test, { type ExecutionContext } from 'ava'
import { laneCount, SystemQueue } from './lanes.ts'

const GIB = 2 ** 30
const FILES = {
  a: '',
  hook: 'test.after(stop)',
  b: "import './_shared-stage.ts'",
  c: '',
  d: "import './_shared-stage.ts'"
}

function workersOf(t: ExecutionContext): string[][] {
  const root = mkdtempSync(join(tmpdir(), 'swarm-lanes-'))
  t.teardown(() => rmSync(root, { recursive: true }))
  for (const [name, text] of Object.entries(FILES)) writeFileSync(join(root, name), text)
  const queue = new SystemQueue(Object.keys(FILES), root)
  return Object.keys(FILES)
    .flatMap(() => queue.take() ?? [])
    .map(({ files }) => files)
}

test('lanes follow the cores, as far as the memory allows', (t) => {
  t.deepEqual(
    [laneCount(2, 24 * GIB), laneCount(16, 128 * GIB), laneCount(16, 16 * GIB), laneCount(1, GIB)],
    [3, 24, 4, 1]
  )
})

test('system files share a worker with files of their kind, and one with its own last hook with none', (t) => {
  t.deepEqual(workersOf(t), [['a', 'c'], ['hook'], ['b', 'd']])
})
