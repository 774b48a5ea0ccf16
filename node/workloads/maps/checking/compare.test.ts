import { writeFileSync } from 'node:fs'
import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import test from 'ava'
import { areSame, isClose } from './compare.ts'

test('numbers may differ by the tolerance, and nothing else may differ', (t) => {
  t.true(isClose('loss 0.5001 at 3e-2, ok', 'loss 0.5002 at 0.03, ok', 0.001))
  t.false(isClose('loss 0.5001', 'loss 0.51', 0.001))
  t.false(isClose('loss 1', 'gain 1', 0.001))
  t.false(isClose('1 2', '1 2 3', 1))
})

test('results are compared with all their files, by bytes or by a program', async (t) => {
  const dir = await mkdtemp(join(tmpdir(), 'swarm-compare-'))
  t.teardown(async () => await rm(dir, { recursive: true, force: true }))
  const result = (name: string, files: Record<string, string>) =>
    new Map(
      Object.entries(files).map(([file, text]) => {
        writeFileSync(join(dir, `${name}${file}`), text)
        return [file, join(dir, `${name}${file}`)]
      })
    )
  const one = result('one', { '': 'A', image: 'x' })
  t.true(await areSame(one, result('two', { '': 'A', image: 'x' }), {}))
  t.false(await areSame(one, result('three', { '': 'A', image: 'y' }), {}))
  t.false(await areSame(one, result('four', { '': 'A' }), {}))
  const program = ['sh', '-c', '[ $(wc -c < "$1") = $(wc -c < "$2") ]', '_']
  t.true(await areSame(one, result('five', { '': 'B', image: 'z' }), { program }))
  t.false(await areSame(one, result('six', { '': 'B', image: 'zz' }), { program }))
})
