import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import test, { type ExecutionContext } from 'ava'
import { selectEntries } from './select.ts'

/** The names in each sentence about what was left out. */
async function reported(t: ExecutionContext, files: Record<string, string>, apart: string[] = []): Promise<string[]> {
  const dir = mkdtempSync(join(tmpdir(), 'swarm-ignored-'))
  t.teardown(() => rmSync(dir, { recursive: true, force: true }))
  for (const [name, text] of Object.entries(files)) {
    mkdirSync(dirname(join(dir, name)), { recursive: true })
    writeFileSync(join(dir, name), text)
  }
  const { leftOut } = await selectEntries(dir, { maxEntries: 100, without: apart.map((path) => join(dir, path)) })
  return leftOut.map((line) => line.split(':', 1)[0] ?? '')
}

const PROJECT = { '.gitignore': 'data/\n*.pt\n.env\n', 'data/a.csv': '', 'best.pt': '', 'a/last.pt': '', '.env': 'A=1' }

test('data, weights and credential files that .gitignore leaves out are reported', async (t) => {
  t.deepEqual(await reported(t, PROJECT), ['.env', 'best.pt, data/, a/last.pt'])
  t.deepEqual(await reported(t, { 'data/.gitignore': '*\n!.gitignore\n', 'data/a.csv': '' }), ['data/a.csv'])
  const many = Object.fromEntries(Array.from({ length: 25 }, (_, at) => [`${at}.pt`, '']))
  t.regex((await reported(t, { ...many, '.gitignore': '*.pt' })).join(), /\.pt and 15 more$/)
})

test('what .swarmignore decides, and what travels by itself, is not reported', async (t) => {
  t.deepEqual(await reported(t, { ...PROJECT, '.swarmignore': '!data/\n*.pt\n.env\n' }), [])
  t.deepEqual(await reported(t, PROJECT, ['data/a.csv', 'best.pt', '.env']), ['a/last.pt'])
})

test('an ignored folder is reported if it holds more than what travels by itself', async (t) => {
  const files = { '.gitignore': 'data/\n', 'data/images/1.jpg': '', 'data/.DS_Store': '' }
  for (const apart of [['data/images/1.jpg'], ['data/images']]) {
    t.deepEqual(await reported(t, files, apart), [])
    const labelled = { ...files, 'data/labels/1.txt': '' }
    t.deepEqual(await reported(t, labelled, apart), ['the rest of data/'])
    t.deepEqual(await reported(t, { ...labelled, '.swarmignore': '!data/\n' }, apart), [])
    t.deepEqual(await reported(t, { ...labelled, '.swarmignore': 'data/\n' }, apart), [])
  }
  t.deepEqual(await reported(t, { ...files, 'data/images/1.txt': '' }, ['data/images/1.jpg']), ['the rest of data/'])
})

test('caches, environments and earlier results are not reported', async (t) => {
  const files = {
    '.gitignore': '__pycache__/\nvenv/\n.idea/\n',
    '__pycache__/a.pyc': '',
    'venv/pyvenv.cfg': '',
    '.idea/a.xml': '',
    '.git/config': '',
    'swarm-results/.gitignore': '*\n',
    'swarm-results/a/log.txt': '',
    'uv-env/.gitignore': '*\n',
    'uv-env/pyvenv.cfg': '',
    '.pytest_cache/.gitignore': '*\n',
    '.pytest_cache/README.md': '',
    'empty/.gitignore': '*\n'
  }
  t.deepEqual(await reported(t, files), [])
})

test('the files of a folder whose .gitignore leaves out even itself are reported', async (t) => {
  t.deepEqual(await reported(t, { 'data/.gitignore': '*\n', 'data/a.csv': '' }), ['data/a.csv'])
})

test('the .swarmignore at the top includes the names that a deeper .gitignore leaves out', async (t) => {
  for (const patterns of ['*\n', '*\n!.gitignore\n', '/a.csv\n/b.csv\n/images\n']) {
    const files = { 'data/.gitignore': patterns, 'data/a.csv': '', 'data/b.csv': '', 'data/images/cats/1.jpg': '' }
    t.deepEqual(await reported(t, files), ['data/a.csv, data/b.csv, data/images/'])
    t.deepEqual(await reported(t, { ...files, '.swarmignore': '!data/a.csv\n!data/images/\n' }), ['data/b.csv'])
    t.deepEqual(await reported(t, { ...files, '.swarmignore': '!data/**\n' }), [])
  }
})
