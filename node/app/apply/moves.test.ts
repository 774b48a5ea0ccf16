/** What a job renames, replaces or protects stays the user's file, and a move arrives whole or not at all. */
import fs from 'node:fs'
import { join, relative } from 'node:path'
import test from 'ava'
import { type Job, Machine, readTree, type Tree } from './_machine.ts'
import { isComplete } from './apply.ts'
import { LARGE_BYTES } from './large-files.ts'
import { readWritten } from './ledger.ts'
import { modeAfter } from './modes.ts'
import type { Decision } from './plan.ts'

const deleting = (...names: string[]): Tree => ({ 'swarm-deleted.txt': names.map((name) => `${name}\n`).join('') })
const inResult = (job: Job, name: string): string => join(job.folders[0] ?? '', name)
const modesOf = (machine: Machine, ...names: string[]): string[] =>
  names.map((name) => (fs.statSync(join(machine.project, name)).mode & 0o7777).toString(8))
const reasonsOf = (machine: Machine, files: Decision[]): Tree =>
  Object.fromEntries(files.flatMap(({ path, reason }) => (reason ? [[relative(machine.project, path), reason]] : [])))

for (const [command, before, inJob, umask, after] of [
  ['nothing', 0o660, 0o644, 0o022, 0o660],
  ['chmod 600', 0o664, 0o600, 0o022, 0o600],
  ['chmod a-w', 0o660, 0o444, 0o022, 0o440],
  ['chmod +x', 0o640, 0o755, 0o022, 0o750],
  ['chmod +x', 0o644, 0o755, 0o077, 0o744],
  ['chmod -x', 0o775, 0o644, 0o022, 0o664],
  ['chmod 6755', 0o644, 0o6755, 0o022, 0o755],
  ['nothing', 0o4755, 0o755, 0o022, 0o755]
] as const)
  test(`${command} turns ${before.toString(8)} into ${after.toString(8)} with the umask ${umask.toString(8)}`, (t) => {
    t.is(modeAfter({ type: 'file', mode: inJob }, before, umask), after)
  })

test('private files stay private when they are renamed, and a chmod is applied and undone', async (t) => {
  const before = { 'patients/list': 'a', diary: 'b', grades: 'c', 'keys/a': 'd', log: 'e\n' }
  using machine = new Machine(before)
  for (const [name, mode] of Object.entries({ patients: 0o2750, diary: 0o600 }))
    fs.chmodSync(join(machine.project, name), mode)
  const moved = deleting('patients', 'patients/list', 'diary')
  const job = await machine.run([{ ...moved, 'cohort/list': 'a', old: 'b', grades: 'c', 'keys/b': '', log: 'e\nf\n' }])
  for (const [name, mode] of Object.entries({ grades: 0o600, keys: 0o700, log: 0o400 }))
    fs.chmodSync(inResult(job, name), mode)
  t.true(isComplete(await job.apply(), job.record, true))
  t.deepEqual(modesOf(machine, 'cohort', 'old', 'grades', 'keys', 'log'), ['2750', '600', '600', '700', '400'])
  t.true((await job.apply()).every(({ action }) => action === 'same'))
  await job.undo()
  t.deepEqual(readTree(machine.project), before)
  t.deepEqual(modesOf(machine, 'diary', 'grades', 'keys', 'log'), ['600', '644', '755', '644'])
  t.deepEqual(await job.undo(), [])
})

test('the recorded mode serves if an interrupted apply has deleted the old name', async (t) => {
  using machine = new Machine({ diary: 'b' })
  fs.chmodSync(join(machine.project, 'diary'), 0o600)
  const job = await machine.run([{ ...deleting('diary'), old: 'b' }])
  fs.rmSync(join(machine.project, 'diary'))
  await job.apply()
  t.deepEqual(modesOf(machine, 'old'), ['600'])
})

const LEFT_OUT: Record<string, { result: Tree; edit?: Tree; answer?: boolean }> = {
  'a hidden directory of the home': { result: { 'swarm-home/.archive/notes': 'text' } },
  'a file that the user has written': { result: { new: 'text' }, edit: { new: 'mine' } },
  'a place that the user declines': { result: { 'swarm-tmp/notes': 'text' }, answer: false }
}

for (const [place, { result, edit = {}, answer }] of Object.entries(LEFT_OUT))
  test(`a file that the job moved to ${place} is not deleted`, async (t) => {
    using machine = new Machine()
    await (await machine.run([{ notes: 'text', other: 'gone' }])).apply()
    const job = await machine.run([{ ...deleting('notes', 'other'), ...result }])
    for (const [name, text] of Object.entries(edit)) fs.writeFileSync(join(machine.project, name), text)
    const files = await job.apply({ isRequested: false, confirm: async () => answer ?? true })
    t.deepEqual(readTree(machine.project), { notes: 'text', ...edit })
    t.like(reasonsOf(machine, files), { notes: 'moved' })
    t.false(isComplete(files, job.record, false))
  })

const REMADE: Record<string, { unsent: Tree; result: Tree; stays: boolean }> = {
  'is moved aside': { unsent: { 'run/a.pt': '1' }, result: { 'old/config': 'old', 'run/config': 'new' }, stays: true },
  'is moved aside, and gets the same names again': {
    unsent: { 'run/a.pt': '1' },
    result: { 'old/config': 'old', 'run/config': 'new', 'run/a.pt': '2' },
    stays: true
  },
  'is emptied': { unsent: { 'run/deep/a.pt': '1' }, result: deleting('run/*', 'run/config'), stays: true },
  'is emptied, and gets the same names again': {
    unsent: { 'run/a.pt': '1' },
    result: { 'run/config': 'new', 'run/a.pt': '2' },
    stays: false
  },
  'has only sent files': { unsent: {}, result: { 'old/config': 'old', 'run/config': 'new' }, stays: false }
}

for (const [what, { unsent, result, stays }] of Object.entries(REMADE))
  test(`a directory that ${what} ${stays ? 'stays whole' : 'is applied'}`, async (t) => {
    using machine = new Machine({ '.gitignore': '*.pt\n', 'run/config': 'old', ...unsent })
    const before = readTree(join(machine.project, 'run'))
    const job = await machine.run([{ ...deleting('run/*'), ...result }])
    const files = await job.apply()
    t.is(isComplete(files, job.record, true), !stays)
    t.deepEqual(readTree(join(machine.project, 'run')), stays ? before : readTree(inResult(job, 'run')))
    t.deepEqual(new Set(Object.values(reasonsOf(machine, files))), new Set(stays ? ['occupied'] : []))
  })

test("a directory that the job did not get keeps its mode, and so does a file after the user's own chmod", async (t) => {
  using machine = new Machine({ tool: 'a' })
  const job = await machine.run([{ 'swarm-tmp': '/', tool: 'a' }])
  fs.chmodSync(inResult(job, 'swarm-tmp'), 0o700)
  fs.chmodSync(join(machine.project, 'tool'), 0o755)
  await job.apply()
  t.deepEqual(modesOf(machine, '../../tmp', 'tool'), ['755', '755'])
})

test("a file with an ACL's mask for a mode is paired, and its replacement is undone", async (t) => {
  using machine = new Machine({ old: 'a', replaced: 'b' })
  for (const name of ['old', 'replaced']) fs.chmodSync(join(machine.project, name), 0o670)
  const job = await machine.run([{ ...deleting('old'), new: 'a', replaced: 'c' }])
  await job.apply()
  t.deepEqual(modesOf(machine, 'new', 'replaced'), ['670', '670'])
  await job.undo()
  t.deepEqual(readTree(machine.project), { old: 'a', replaced: 'b' })
})

test('a moved directory and a large file get their modes, wherever the first apply is interrupted', async (t) => {
  t.timeout(300_000)
  for (let steps = 0, isInterrupted = true; isInterrupted; steps += 2) {
    using machine = new Machine({ model: 'old', 'run/a': 'a' })
    const job = await machine.run([{ ...deleting('run', 'run/a'), model: 'new', 'old/a': 'a' }])
    fs.truncateSync(inResult(job, 'model'), LARGE_BYTES)
    let left = Infinity
    const throwIfAborted = (): void => {
      if (left-- <= 0) throw new Error('interrupted')
    }
    const confirm = async (): Promise<boolean> => (left = steps + 1) > 0
    await job.apply({ confirm, signal: { aborted: false, throwIfAborted } as AbortSignal }).catch(() => {})
    isInterrupted = left < 0
    await job.apply()
    t.deepEqual(modesOf(machine, 'model', 'old', 'old/a'), ['644', '755', '644'], `after ${steps} steps`)
  }
})

test('a removed directory goes with its litter, also to make way for a link', async (t) => {
  using machine = new Machine({ '.gitignore': '.DS_Store\n', 'latest/a': 'a', 'latest/.DS_Store': '' })
  const job = await machine.run([{ ...deleting('latest', 'latest/a'), 'run/a': 'a', latest: '-> run' }])
  t.true(isComplete(await job.apply(), job.record, true))
  t.deepEqual(readTree(machine.project), { '.gitignore': '.DS_Store\n', 'run/a': 'a', latest: '-> run' })
})

test('hidden files of the home leave the result complete, also if the members differ', async (t) => {
  using machine = new Machine()
  const job = await machine.run([{ 'swarm-home/.config/id': '1' }, { 'swarm-home/.config/id': '2' }])
  t.true(isComplete(await job.apply(), job.record, true))
})

test("what several undos bring back is still an earlier job's file", async (t) => {
  using machine = new Machine()
  const first = await machine.run([{ model: '1', 'step-1': '' }])
  await first.apply()
  const jobs = []
  for (const result of [{ model: '2', ...deleting('step-1') }, { model: '3' }]) {
    const job = await machine.run([result])
    await job.apply()
    jobs.unshift(job)
  }
  for (const job of jobs) await job.undo()
  const written = readWritten(machine.dataDir, machine.project)
  for (const name of ['model', 'step-1']) t.is(written.get(join(machine.project, name))?.job, first.record.job)
})
