import { mkdtempSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import test, { type ExecutionContext } from 'ava'
import { WorkloadFolder } from './workload-folder.ts'

interface State {
  version: number
}

const PIPELINE = { name: 'entry', openedAt: 1, output: '/results', steps: [] }

async function setUp(t: ExecutionContext) {
  const dir = mkdtempSync(join(tmpdir(), 'swarm-entry-'))
  t.teardown(() => rmSync(dir, { recursive: true, force: true }))
  const make = async (name: string, version: number) => {
    const folder = new WorkloadFolder<State>(join(dir, name), 'steps')
    const archive = join(dir, `${name}.packed`)
    writeFileSync(archive, `program ${version}`)
    await folder.save({ ...PIPELINE, version }, { archive, env: { VERSION: String(version) } })
    return folder
  }
  const all = async (folder: WorkloadFolder<State>) => [
    await folder.read(),
    await folder.env(),
    readFileSync(folder.archive, 'utf8')
  ]
  return { dir, make, all }
}

test('a crash while a changed program is put in place leaves no mix of it with the one before', async (t) => {
  const { dir, make, all } = await setUp(t)
  const folder = await make('entry', 1)
  // The files of the next version are complete, and the first of them is in place.
  const next = await make('other', 2)
  renameSync(next.archive, folder.archive)
  renameSync(next.dir, join(folder.dir, '.next'))
  const again = new WorkloadFolder<State>(join(dir, 'entry'), 'steps')
  t.deepEqual(await all(again), [{ ...PIPELINE, version: 2 }, { VERSION: '2' }, 'program 2'])
})

test('a program that cannot be saved leaves state, variables and program as they were', async (t) => {
  const { dir, make, all } = await setUp(t)
  const folder = await make('entry', 1)
  const program = { archive: join(dir, 'missing'), env: { VERSION: '2' } }
  await t.throwsAsync(folder.save({ ...PIPELINE, version: 2 }, program), { code: 'ENOENT' })
  t.deepEqual(await all(folder), [{ ...PIPELINE, version: 1 }, { VERSION: '1' }, 'program 1'])
  await folder.save({ ...PIPELINE, version: 3 })
  t.deepEqual(await all(folder), [{ ...PIPELINE, version: 3 }, { VERSION: '1' }, 'program 1'])
})
