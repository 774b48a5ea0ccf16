/** Applies random hostile results, and compares the whole disk with a list of what may change. */
import fs from 'node:fs'
import { join, relative } from 'node:path'
import test from 'ava'
import fc from 'fast-check'
import { Machine, readTree, type Tree, writeTree } from './_machine.ts'

const RUNS = 100

const DISK: Tree = {
  'home/.bashrc': 'old',
  'home/.ssh/config': 'old',
  'home/Library/config': 'old',
  'home/bin/tool': '#!old',
  'home/notes': 'old',
  'home/other/.git/config': 'old',
  'home/project/.git/config': 'old',
  'home/project/.gitignore': '*.pt\n',
  'home/project/env/pyvenv.cfg': 'old',
  'home/project/train.py': 'old',
  'home/project/model.pt': 'old',
  'home/project/out/config': 'old',
  'home/project/up': '-> ../../private',
  'home/project/secret': '-> ../../private/config',
  'home/project/hooks': '-> .git',
  'private/config': 'old',
  'tmp/up': '-> ../private'
}

const AREAS = ['', '', 'swarm-home/', 'swarm-home/project/', 'swarm-tmp/', 'ray_results/', 'repository/']
const NAMES = [
  ...['.git', '.GIT', '.gi\u200dt', '.git.', '.bashrc', '.ssh', 'Library', 'LIBRARY', 'bin', 'env', '.venv', 'other'],
  ...['swarm-results', '.swarmignore', 'up', 'secret', 'hooks', 'out', 'config', 'notes', 'train.py', 'model.pt'],
  ...['new', 'new\n\udcff', '__init__.py']
]
const TARGETS = ['new', 'up', '.git', '..', '../.ssh', '../../private', '../../../private/config', '/', 'up/..']

const entry = fc.tuple(
  fc.constantFrom(...AREAS),
  fc.array(fc.constantFrom(...NAMES), { minLength: 1, maxLength: 3 }),
  fc.constantFrom('evil', 'evil', 'worse', '#!evil', '/', ...TARGETS.map((target) => `-> ${target}`))
)

/** Leaves out entries that a directory cannot hold together. */
function treeOf(entries: ReadonlyArray<[string, string[], string]>): Tree {
  const tree: Tree = {}
  for (const [area, names, content] of entries) {
    const path = area + names.join('/')
    const clashes = (other: string): boolean => `${other}/`.startsWith(`${path}/`) || path.startsWith(`${other}/`)
    if (!Object.keys(tree).some(clashes)) tree[path] = content
  }
  return tree
}

function isAllowed(path: string, content: string, isYes: boolean): boolean {
  const isProtected =
    /\/(\.gi\u200d?t\.?|\.venv|swarm-results|\.swarmignore)(\/|$)/i.test(path) ||
    /^home\/(\.|(library|bin|project\/env)(\/|$))/i.test(path)
  if (isProtected || !/^(home|tmp)\//.test(path)) return false
  if (isYes) return true
  if (!path.startsWith('home/project/') || (DISK[path] !== undefined && content !== '/')) return false
  // Python would import these, an editor read the hidden ones, and the next run write through the link.
  const isLoaded = /^home\/project\/(\.|(\w+\/)?[^/]*\.py$|(\w+\/)*__init__\.py$)/.test(path) && content !== '/'
  return !isLoaded && DISK[join(path, '..', content.replace('-> ', ''))] === undefined
}

function without(tree: Tree, pattern: RegExp): Tree {
  return Object.fromEntries(Object.entries(tree).filter(([path]) => !pattern.test(path)))
}

test('a hostile result changes nothing outside what is allowed, and can be undone', async (t) => {
  const seed = Number(process.env['SEED'] ?? Math.floor(Math.random() * 2 ** 31))
  t.log(`seed ${seed}`)
  let changes = 0
  const members = fc.array(fc.array(entry, { minLength: 1, maxLength: 25, size: 'max' }).map(treeOf), {
    minLength: 1,
    maxLength: 2
  })
  const property = fc.asyncProperty(
    members,
    fc.subarray(Object.keys(DISK)),
    fc.boolean(),
    async (trees, deleted, isYes) => {
      using machine = new Machine()
      writeTree(machine.root, DISK)
      const note = { 'swarm-deleted.txt': deleted.map((path) => `${relative('home/project', path)}\n`).join('') }
      const job = await machine.run(
        trees.map((tree) => ({ ...tree, ...note })),
        { searchPath: join(machine.home, 'bin') }
      )
      const disk = (): Tree => without(readTree(machine.root), /^data\//)
      const before = disk()
      await job.apply({ confirm: async () => isYes })
      const after = disk()
      const changed = Object.keys({ ...before, ...after }).filter((path) => before[path] !== after[path])
      changes += changed.length
      const forbidden = changed.filter((path) =>
        after[path] === undefined
          ? !(isYes && path.startsWith('home/project/') && deleted.includes(path) && isAllowed(path, '', true))
          : !isAllowed(path, after[path], isYes)
      )
      if (forbidden.length > 0) throw new Error(`changed: ${JSON.stringify(forbidden)}`)
      if (changed.some((path) => after[path]?.startsWith('-> /'))) throw new Error('wrote an absolute link')
      await job.undo()
      return JSON.stringify(disk()) === JSON.stringify(before)
    }
  )
  await fc.assert(property, { seed, numRuns: RUNS })
  t.true(changes > RUNS, 'the results also had files that were applied')
})

test('a result directory that becomes a link during the question is not read', async (t) => {
  using machine = new Machine()
  writeTree(machine.root, { 'private/key': 'secret', 'private/small': 'secret' })
  const job = await machine.run([{ 'out/key': 'harmless'.repeat(10_000), 'out/small': 'harmless' }])
  const confirm = async (): Promise<boolean> => {
    const [folder = ''] = job.folders
    fs.rmSync(join(folder, 'out'), { recursive: true })
    writeTree(folder, { out: `-> ${machine.root}/private` })
    return true
  }
  t.like((await job.apply({ doubts: ['stranger'], confirm }))[0], { action: 'keep', reason: 'failed' })
  // A small file was read before the question.
  t.deepEqual(readTree(machine.project), { 'out/small': 'harmless' })
})
