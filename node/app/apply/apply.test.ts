import { execFileSync } from 'node:child_process'
import fs from 'node:fs'
import { join, relative } from 'node:path'
import test from 'ava'
import { LOST_NOTE } from '../../files/transfer/result-notes.ts'
import { type Job, Machine, readTree, type Tree, writeTree } from './_machine.ts'
import { type ApplyOptions, isMissed } from './apply.ts'
import { forgetApprovals, readWritten } from './ledger.ts'
import type { Decision, KeepReason, Question } from './plan.ts'

function reasons(machine: Machine, files: readonly Pick<Decision, 'path' | 'reason'>[]): Record<string, string> {
  return Object.fromEntries(
    files.flatMap(({ path, reason }) => (reason ? [[relative(machine.project, path), reason]] : []))
  )
}

const TRAINING: Tree = {
  'model.pt': 'new',
  'mlruns/0/meta.yaml': 'run',
  'mlruns/.trash': '/',
  'outputs/1/.hydra/config.yaml': 'lr',
  'wandb/run-1/logs/debug.log': 'log',
  'wandb/latest-run': '-> run-1',
  '.dvc/cache/ab/cd': 'data',
  'dvc.lock': 'locked',
  'Mu\udcf1oz.txt': 'not UTF-8'
}

test('the outputs of a training are applied after one question, and undone', async (t) => {
  const before = { 'model.pt': 'old', 'dvc.lock': 'older', 'wandb/run-0': '/', 'wandb/latest-run': '-> run-0' }
  using machine = new Machine(before)
  fs.chmodSync(join(machine.project, 'model.pt'), 0o600)
  const job = await machine.run([TRAINING])
  fs.utimesSync(join(job.folders[0] ?? '', 'model.pt'), 1000, 1000)
  let questions = 0
  await job.apply({ confirm: async () => ++questions > 0 })
  t.is(questions, 1)
  t.deepEqual(readTree(machine.project), { ...before, ...TRAINING })
  t.like(fs.statSync(join(machine.project, 'model.pt')), { mtimeMs: 1_000_000, mode: 0o100600 })
  t.true((await job.apply()).every(({ action }) => action === 'same'))

  t.is((await job.undo(true)).length, 8)
  t.deepEqual(readTree(machine.project), { ...before, ...TRAINING })
  await job.undo()
  t.deepEqual(readTree(machine.project), before)
  t.deepEqual(await job.undo(), [])
  await job.apply()
  t.deepEqual(readTree(machine.project), { ...before, ...TRAINING }, 'a restored file does not count as changed')
})

test("a provider's newer files take the place of its backup, unless a later job has continued from that", async (t) => {
  const backup = { 'pending/1': 'a', 'pending/2': 'b', 'busy/lock': '/', state: 'file', log: 'one' }
  const newer = { 'done/1': 'a', 'pending/2': 'b', 'state/2': 'directory', log: 'two' }
  for (const isContinued of [false, true]) {
    using machine = new Machine({ 'main.py': 'hers' })
    const job = await machine.run([backup, { [LOST_NOTE]: 'all' }, newer])
    await job.apply({ folders: job.folders.slice(0, 1), doubts: ['incomplete'] })
    t.deepEqual(await job.apply({ folders: job.folders.slice(1, 2), doubts: ['incomplete'] }), [])
    if (isContinued) await machine.run([])
    const applying = job.apply({ folders: job.folders.slice(2), doubts: ['incomplete'] })
    await (isContinued ? t.throwsAsync(applying, { code: 'ERR_APPLY_CONTINUED' }) : applying)
    t.deepEqual(readTree(machine.project), { 'main.py': 'hers', ...(isContinued ? backup : newer) })
  }
})

test('each area of a result goes to its place, and links follow', async (t) => {
  using machine = new Machine({ 'sub/train.py': '' })
  const result = {
    a: '1',
    'repository/b': '2',
    'repository/to-a': '-> ../a',
    'ray_results/c': '3',
    'swarm-home/logs/d': '4',
    'swarm-tmp/e': '5',
    'program-ray_results/f': '6',
    'program-swarm-lost.txt': '7'
  }
  await (await machine.run([result], { workingDir: join(machine.project, 'sub') })).apply()
  t.deepEqual(readTree(machine.tmp), { e: '5' })
  t.deepEqual(readTree(machine.home), {
    'project/sub/train.py': '',
    'project/sub/a': '1',
    'project/b': '2',
    'project/to-a': '-> sub/a',
    'ray_results/c': '3',
    'logs/d': '4',
    'project/sub/ray_results/f': '6',
    'project/sub/swarm-lost.txt': '7'
  })
})

test('without --in-place, only the last ray_results is an area', async (t) => {
  using machine = new Machine()
  const result = { 'swarm-home/a': '1', 'repository/b': '2', 'ray_results/c': '3', 'ray_results2/d': '4' }
  await (await machine.run([result], { isInPlace: false })).apply()
  t.deepEqual(readTree(machine.home), {
    'project/swarm-home/a': '1',
    'project/repository/b': '2',
    'project/ray_results/c': '3',
    'ray_results/d': '4'
  })
})

test('what needs a yes stays in the result after a no, and the rest is applied', async (t) => {
  const before = { '.gitignore': '*.pt\n', 'model.pt': 'old', 'config.yaml': 'old', 'src/data.py': 'old' }
  using machine = new Machine(before)
  const asked: Record<string, [string, Question[]]> = {
    'config.yaml': ['new', ['source']],
    'model.pt': ['new', ['unsent']],
    'runs/1/conftest.PY': ['new', ['code']],
    Makefile: ['new', ['code']],
    'src/random.py': ['new', ['code']],
    'numpy/__init__.py': ['new', ['code']],
    'google/protobuf.py': ['new', ['code']],
    'runs/score.txt': ['-> ../src/data.py', ['link']],
    pandas: ['-> run-2', ['link']],
    '.vscode/tasks.json': ['new', ['hidden']],
    'src/.envrc': ['new', ['hidden']],
    'swarm-home/notes': ['new', ['outside']]
  }
  const free = {
    'best.pt': 'new',
    'checkpoints/1.pth': 'new',
    tool: '#!/bin/sh',
    latest: '-> checkpoints',
    'run-2/__init__.py': 'new',
    'wandb/run-1/files/code/train.py': 'new',
    'wandb/run-1/files/requirements.txt': 'new',
    'wandb/latest-run': '-> run-1',
    'outputs/1/.hydra/config.yaml': 'new',
    '.pytest_cache/v/cache/nodeids': 'new'
  }
  const contents = Object.fromEntries(Object.entries(asked).map(([name, [content]]) => [name, content]))
  const job = await machine.run([{ ...contents, ...free }])
  const files = await job.apply({ confirm: async () => false })
  for (const [name, [, questions]] of Object.entries(asked))
    t.like(
      files.find(({ from }) => from.endsWith(`/${name}`)),
      { action: 'keep', reason: 'unconfirmed', questions }
    )
  t.deepEqual(readTree(machine.project), { ...before, ...free })
  t.deepEqual(reasons(machine, await job.apply({ confirm: async () => 'project' })), { '../notes': 'unconfirmed' })
})

test("nothing of a stranger's is applied without a yes", async (t) => {
  using machine = new Machine()
  await (await machine.run([{ 'model.pt': 'new', empty: '/' }])).apply({
    doubts: ['stranger'],
    confirm: async () => false
  })
  t.deepEqual(readTree(machine.project), {})
})

test('protected paths and obstacles are kept, each with its reason', async (t) => {
  using machine = new Machine({
    'env/pyvenv.cfg': '',
    'bare/HEAD': '',
    'bare/objects': '/',
    data: '-> ../elsewhere',
    alias: '-> file',
    file: 'old',
    'folder/a': 'old'
  })
  writeTree(machine.home, { elsewhere: '/' })
  const expected: Record<string, KeepReason> = {
    '.git/hooks/pre-commit': 'git',
    '.GIT/config': 'git',
    '.g\u200cit/config': 'git',
    'vendor/lib/.git': 'git',
    'bare/hooks/update': 'git',
    'env/lib/evil.pth': 'virtualenv',
    '.swarmignore': 'swarm',
    'swarm-results/other/model.pt': 'swarm',
    '../.bashrc': 'home-hidden',
    '../Library/LaunchAgents/a.plist': 'home-library',
    '../bin/ls': 'search-path',
    'data/x': 'through-link',
    alias: 'through-link',
    'file/x': 'other-type',
    folder: 'other-type'
  }
  const result = Object.fromEntries(Object.keys(expected).map((name) => [name.replace('..', 'swarm-home'), 'new']))
  const links = { tools: '-> folder', hooks: '-> .git/hooks', out: '-> /etc' }
  const job = await machine.run([{ ...result, ...links }], { searchPath: `${machine.home}/bin:tools/bin` })
  const before = readTree(machine.home)
  t.deepEqual(reasons(machine, await job.apply()), { ...expected, tools: 'search-path', hooks: 'git', out: 'unsafe' })
  t.deepEqual(readTree(machine.home), before)
})

const RETYPED: Record<string, [before: Tree, after: Tree]> = {
  'a file becomes a directory': [{ state: 'old' }, { 'state/deep/done': 'new' }],
  'a file becomes an empty directory': [{ state: 'old' }, { state: '/' }],
  'a directory becomes a file': [{ 'state/done': 'old' }, { state: 'new' }],
  'a directory becomes a link': [{ 'state/done': 'old' }, { state: '-> first', 'first/done': 'new' }]
}

for (const [title, [before, after]] of Object.entries(RETYPED))
  test(`${title}, unless the user has edited the old one`, async (t) => {
    using machine = new Machine(before)
    const job = await machine.run([{ ...after, 'swarm-deleted.txt': 'state\nstate/done\n' }])
    await job.apply({ confirm: async () => false })
    t.like(readTree(machine.project), before)
    for (const _ of ['once', 'again']) t.deepEqual(reasons(machine, await job.apply()), {})
    t.deepEqual(readTree(machine.project), after)
    await job.undo()
    t.deepEqual(readTree(machine.project), before)

    const edited = Object.fromEntries(Object.keys(before).map((name) => [name, 'mine']))
    writeTree(machine.project, edited)
    t.deepEqual(Object.values(reasons(machine, await job.apply())), ['changed'])
    t.like(readTree(machine.project), edited)
  })

test('hard links are applied, and a later job that changes only one name is not', async (t) => {
  using machine = new Machine()
  const first = await machine.run([{ run: '1' }])
  fs.linkSync(join(first.folders[0]!, 'run'), join(first.folders[0]!, 'latest'))
  await first.apply()
  fs.appendFileSync(join(machine.project, 'run'), '2')
  t.deepEqual(readTree(machine.project), { run: '12', latest: '12' })
  t.deepEqual(reasons(machine, await (await machine.run([{ run: '123' }])).apply()), { run: 'hard-link' })
  await (await machine.run([{ run: '4', latest: '5' }])).apply()
  t.deepEqual(readTree(machine.project), { run: '4', latest: '5' })
})

test('a project may lie below a hidden directory, but the home as a project keeps its hidden files', async (t) => {
  using machine = new Machine()
  const project = join(machine.home, '.worktrees', 'one')
  writeTree(project, { '.': '/' })
  await (await machine.run([{ a: 'new' }], { project, workingDir: project })).apply()
  await (
    await machine.run([{ b: 'new', '.profile': 'new' }], { project: machine.home, workingDir: machine.home })
  ).apply()
  t.deepEqual(readTree(machine.home), { project: '/', '.worktrees/one/a': 'new', b: 'new' })
})

test('only a kept file of the project is missed, apart from what git has staged', async (t) => {
  using machine = new Machine()
  const job = await machine.run([
    { '.git/index': 'a', '.git/objects/ab/cd': 'a', '.git/HEAD': 'b', 'swarm-home/.netrc': 'c', model: 'd' }
  ])
  const missed = (await job.apply()).filter((file) => isMissed(file, job.record))
  t.deepEqual(reasons(machine, missed), { '.git/HEAD': 'git' })
})

test('members agree if their content is equal', async (t) => {
  using machine = new Machine()
  const job = await machine.run([
    { same: '1', differs: '1', kind: '1', 'rank/0': '0' },
    { same: '1', differs: '2', 'kind/x': '1', 'rank/1': '1' }
  ])
  t.deepEqual(reasons(machine, await job.apply()), { differs: 'conflict', kind: 'conflict', 'kind/x': 'conflict' })
  t.deepEqual(readTree(machine.project), { same: '1', 'rank/0': '0', 'rank/1': '1' })
})

test('a file that changed since the submission is kept, also during the question and before an undo', async (t) => {
  using machine = new Machine({ edited: 'old', moved: 'old', spare: 'mine', late: 'old', afterwards: 'old' })
  const job = await machine.run([{ edited: 'new', moved: 'new', late: 'new', afterwards: 'new', created: 'new' }])
  writeTree(machine.project, { edited: 'mine', created: 'mine' })
  fs.renameSync(join(machine.project, 'spare'), join(machine.project, 'moved'))
  const confirm = async (): Promise<boolean> => {
    writeTree(machine.project, { late: 'mine' })
    return true
  }
  const files = await job.apply({ confirm })
  t.deepEqual(reasons(machine, files), { edited: 'changed', moved: 'changed', late: 'changed', created: 'changed' })
  writeTree(machine.project, { afterwards: 'mine' })
  t.deepEqual(reasons(machine, await job.undo()), { afterwards: 'changed' })
  t.deepEqual(new Set(Object.values(readTree(machine.project))), new Set(['mine']))
  fs.rmSync(join(machine.project, 'afterwards'))
  await job.undo()
  t.is(readTree(machine.project)['afterwards'], 'old')
})

test('results that are applied in turn are undone in turn, back to the first file', async (t) => {
  using machine = new Machine({ model: 'own' })
  const a = await machine.run([{ model: 'a', log: 'a' }])
  await a.apply()
  const b = await machine.run([{ model: 'b', log: 'b' }])
  await b.apply()
  await a.apply()
  const trees = [readTree(machine.project)]
  for (const job of [a, b, a]) {
    await job.undo()
    trees.push(readTree(machine.project))
  }
  const treeOf = (text: string) => ({ model: text, log: text })
  t.deepEqual(trees, [treeOf('a'), treeOf('b'), treeOf('a'), { model: 'own' }])
})

test("one undo reverts a job's backup and the result that followed it", async (t) => {
  using machine = new Machine({ model: 'own' })
  const job = await machine.run([
    { model: 'backup', rows: 'backup', same: 'same' },
    { model: 'result', rows: 'result', same: 'same' }
  ])
  await job.apply({ folders: job.folders.slice(0, 1), doubts: ['incomplete'] })
  await job.apply({ folders: job.folders.slice(1) })
  t.deepEqual(readTree(machine.project), { model: 'result', rows: 'result', same: 'same' })
  await job.undo()
  t.deepEqual(readTree(machine.project), { model: 'own' })
})

/** Applies a result, and returns the questions by path. */
async function askedFor(job: Job, options: Partial<ApplyOptions> = {}): Promise<Record<string, Question[]>> {
  const files = await job.apply(options)
  const asked = files.filter(({ questions }) => questions.length > 0)
  return Object.fromEntries(asked.map(({ path, questions }) => [relative(job.record.project, path), questions]))
}

test('a second training asks nothing, unless git tracks what it replaces', async (t) => {
  using machine = new Machine({ '.gitignore': '*.pt\n' })
  const train = async (text: string) => await machine.run([{ 'model.pt': text, 'score.txt': text }])
  t.deepEqual(await askedFor(await train('1')), {})
  t.deepEqual(await askedFor(await train('2')), {})
  execFileSync('sh', ['-c', 'git init -q && git add score.txt'], { cwd: machine.project })
  writeTree(machine.project, { 'model.pt': 'trained here' })
  t.deepEqual(await askedFor(await train('3')), { 'model.pt': ['unsent'], 'score.txt': ['source'] })
})

test('a yes holds for the same paths and providers, and never for a stranger', async (t) => {
  using machine = new Machine()
  let runs = 0
  const ask = async (options: Partial<ApplyOptions>, more: Tree = {}) => {
    const result = { 'generated.py': `${++runs}`, [`swarm-home/runs/${runs}/model`]: '', ...more }
    return Object.values(await askedFor(await machine.run([result]), options))
      .flat()
      .sort()
  }
  t.deepEqual(await ask({ confirm: async () => false }), ['code', 'outside'])
  t.deepEqual(await ask({ providers: ['eve'], doubts: ['stranger'] }), ['code', 'outside', 'stranger', 'stranger'])
  t.deepEqual(await ask({ providers: ['eve'] }), ['code', 'outside'])
  t.deepEqual(await ask({}), ['code', 'outside'])
  t.deepEqual(await ask({}), [])
  t.deepEqual(await ask({ providers: ['anna', 'eve'] }), [])
  t.deepEqual(await ask({ providers: ['anna', 'bob'], confirm: async () => false }), ['code', 'outside'])
  t.deepEqual(await ask({ doubts: ['stranger'] }), ['stranger', 'stranger'])
  t.deepEqual(await ask({}, { 'other.py': '', 'swarm-home/other': '' }), ['code', 'outside'])
  forgetApprovals(machine.dataDir, [machine.project])
  t.deepEqual(await ask({}), ['code', 'outside'])
})

test('a yes for an unsent file does not cover what the user writes into it later', async (t) => {
  using machine = new Machine({ '.gitignore': '*.csv\n', 'scores.csv': 'trial' })
  t.deepEqual(await askedFor(await machine.run([{ 'scores.csv': 'first' }])), { 'scores.csv': ['unsent'] })
  fs.appendFileSync(join(machine.project, 'scores.csv'), ' and her rows')
  t.deepEqual(await askedFor(await machine.run([{ 'scores.csv': 'second' }])), { 'scores.csv': ['unsent'] })
})

test('a directory that the job moved stays whole if it has a file that the job did not get', async (t) => {
  const before = { '.gitignore': '*.pt\n', 'run/config': 'old', 'run/last/model.pt': 'old', 'run/last/step': '9' }
  using machine = new Machine(before)
  const moved = { 'old/config': 'old', 'old/last/step': '9' }
  const job = await machine.run([{ ...moved, 'swarm-deleted.txt': 'run\nrun/config\nrun/last\nrun/last/step\n' }])
  t.deepEqual(new Set(Object.values(reasons(machine, await job.apply()))), new Set(['occupied']))
  t.deepEqual(readTree(machine.project), { ...before, ...moved })
  fs.renameSync(join(machine.project, 'run/last/model.pt'), join(machine.project, 'run/.DS_Store'))
  t.deepEqual(reasons(machine, await job.apply()), {})
})

test('what the job deleted is deleted, if it had got it and the user has not edited it', async (t) => {
  const before = { '.gitignore': 'private\n', private: 'old', 'old/a': 'old', 'old/b': 'old', edited: 'old' }
  using machine = new Machine(before)
  writeTree(machine.home, { notes: 'old' })
  await (await machine.run([{ 'step-1/model': '1' }])).apply()
  const deleted = ['step-1', 'step-1/model', 'old', 'old/a', 'old/b', 'edited', 'private', '../notes', '.']
  const job = await machine.run([{ 'step-2/model': '2', 'swarm-deleted.txt': `${deleted.join('\n')}\n` }])
  writeTree(machine.project, { edited: 'mine' })
  const kept = readTree(machine.home)
  t.deepEqual(await askedFor(job), { 'old/a': ['source'], 'old/b': ['source'] })
  t.deepEqual(readTree(machine.home), {
    notes: 'old',
    'project/.gitignore': 'private\n',
    'project/private': 'old',
    'project/edited': 'mine',
    'project/step-2/model': '2'
  })
  await job.undo()
  t.deepEqual(readTree(machine.home), kept)
})

test('content decides what has changed since the submission', async (t) => {
  using machine = new Machine({ saved: 'old', touched: 'old', 'out/model': 'old' })
  writeTree(machine.home, { 'best/model': 'mine' })
  const job = await machine.run([{ saved: 'new', touched: 'old', 'out/model': 'new' }])
  writeTree(machine.project, { saved: 'old', touched: 'mine' })
  fs.rmSync(join(machine.project, 'out'), { recursive: true })
  fs.renameSync(join(machine.home, 'best'), join(machine.project, 'out'))
  t.deepEqual(reasons(machine, await job.apply()), { 'out/model': 'changed' })
  t.deepEqual(readTree(machine.project), { saved: 'new', touched: 'mine', 'out/model': 'mine' })
})

test('a file that the user has deleted since comes back only if she applies the job herself', async (t) => {
  using machine = new Machine({ notes: 'old' })
  const job = await machine.run([{ notes: 'new' }])
  fs.rmSync(join(machine.project, 'notes'))
  t.deepEqual(reasons(machine, await job.apply({ isRequested: false })), { notes: 'changed' })
  await job.apply()
  t.deepEqual(readTree(machine.project), { notes: 'new' })
})

test("applying one job of a sweep after another leaves none of the other's files", async (t) => {
  using machine = new Machine()
  await (await machine.run([{ config: 'lr=1', model: 'first' }])).apply()
  const results = [
    { config: 'lr=2', model: 'fast' },
    { config: 'lr=1', model: 'slow' }
  ]
  const jobs = [await machine.run([results[0] ?? {}]), await machine.run([results[1] ?? {}])]
  for (const [at, job] of jobs.entries()) {
    await job.apply()
    t.deepEqual(readTree(machine.project), results[at])
  }
})

test('what was built from an input that the user has edited since is older than the edit', async (t) => {
  using machine = new Machine({ config: 'old' })
  const job = await machine.run([{}])
  writeTree(machine.project, { config: 'new' })
  for (const name of ['features', 'score']) {
    machine.nextFileTime()
    writeTree(job.folders[0] ?? '', { [name]: 'old' })
  }
  await job.apply()
  const timeOf = (name: string): number => fs.statSync(join(machine.project, name)).mtimeMs
  t.true(timeOf('features') < timeOf('score') && timeOf('score') < timeOf('config'))
})

test('a file that unfinished work reads is kept', async (t) => {
  using machine = new Machine({ model: 'old', score: 'old' })
  const job = await machine.run([{ model: 'new', score: 'new' }])
  const files = await job.apply({ findPinned: async () => [join(machine.project, 'model')] })
  t.deepEqual(reasons(machine, files), { model: 'pinned' })
  t.deepEqual(readTree(machine.project), { model: 'old', score: 'new' })
})

test.serial('a full disk changes nothing', async (t) => {
  using machine = new Machine({ a: 'old' })
  const job = await machine.run([{ a: 'new', 'z/large': 'too much' }])
  const { writeFileSync } = fs
  t.teardown(() => Object.assign(fs, { writeFileSync }))
  fs.writeFileSync = (file, content) => {
    if (Buffer.isBuffer(content) && content.includes('too much'))
      throw Object.assign(new Error('full'), { code: 'ENOSPC' })
    writeFileSync(file, content)
  }
  await t.throwsAsync(job.apply(), { code: 'ENOSPC' })
  t.deepEqual(readTree(machine.project), { a: 'old' })
})

test.serial('an apply that dies at any step can be repeated, or undone', async (t) => {
  const before = { a: 'old', b: 'old', log: 'one', link: '-> a' }
  const result = { a: 'new', b: 'new', log: 'one two', 'c/d': 'new', link: '-> b' }
  const calls = [
    'mkdirSync',
    'writeFileSync',
    'symlinkSync',
    'linkSync',
    'renameSync',
    'unlinkSync',
    'rmdirSync',
    'copyFileSync'
  ] as const
  const real = Object.fromEntries(calls.map((name) => [name, fs[name]]))
  t.teardown(() => Object.assign(fs, real))
  for (let steps = 0, hasDied = true; hasDied; steps++)
    for (const next of ['repeat', 'undo']) {
      using machine = new Machine(before)
      const job = await machine.run([result])
      let left = steps
      // Like a killed process, it cannot clean up either.
      for (const name of calls)
        fs[name] = (...args: unknown[]): never => {
          if (left-- <= 0) throw new Error('killed')
          return Reflect.apply(real[name] as () => never, fs, args) as never
        }
      await job.apply().catch(() => {})
      Object.assign(fs, real)
      hasDied = left < 0
      if (next === 'repeat') {
        await job.apply()
        t.deepEqual(readTree(machine.project), result, `repeated after ${steps} steps`)
        t.is(readWritten(machine.dataDir, machine.project).size, Object.keys(result).length)
      }
      await job.undo()
      t.deepEqual(readTree(machine.project), before, `undone after ${steps} steps`)
    }
})
