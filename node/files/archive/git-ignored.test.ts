import { execFileSync } from 'node:child_process'
import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import test, { type ExecutionContext } from 'ava'
import { selectEntries } from './select.ts'

function folder(t: ExecutionContext, files: Record<string, string>): string {
  const dir = mkdtempSync(join(tmpdir(), 'swarm-ignored-'))
  t.teardown(() => rmSync(dir, { recursive: true, force: true }))
  for (const [name, text] of Object.entries(files)) {
    mkdirSync(dirname(join(dir, name)), { recursive: true })
    writeFileSync(join(dir, name), text)
  }
  return dir
}

/** The names in each sentence about what was left out. */
async function reported(t: ExecutionContext, files: Record<string, string>, apart: string[] = []): Promise<string[]> {
  const dir = folder(t, files)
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

test('files that git tracks are uploaded despite .gitignore, unless .swarmignore lists them or they are secrets', async (t) => {
  const kept = ['.gitignore', '.swarmignore', 'best.pt', 'data/.gitignore', 'data/deep/ä b.csv']
  const tracked = [...kept, '.env', 'data/private.csv']
  const top = folder(t, {
    ...Object.fromEntries([...tracked, 'last.pt', 'data/deep/new.csv'].map((name) => [`p/${name}`, ''])),
    'p/.gitignore': PROJECT['.gitignore'],
    'p/data/.gitignore': '!*.csv',
    'p/.swarmignore': 'private.csv'
  })
  const dir = join(top, 'p')
  symlinkSync('/elsewhere', join(dir, 'link.pt'))
  execFileSync('git', ['init', '--quiet', top])
  execFileSync('git', ['add', '--force', 'link.pt', ...tracked], { cwd: dir })
  const { entries, leftOut } = await selectEntries(dir, { maxEntries: 100 })
  t.deepEqual(
    entries.flatMap(({ type, path }) => (type === 'folder' ? [] : path)),
    kept
  )
  t.deepEqual(
    leftOut.map((line) => line.split(':')[0]),
    ['.env', 'last.pt, link.pt, data/deep/new.csv']
  )
})

test('a requirements file with a literal password is left out, unless .swarmignore names it', async (t) => {
  const files = (login: string) => ({
    'requirements.txt': `${'# a hash\n'.repeat(10_000)}lab @ git+https://${login}lab.example:8443/lab@v1`,
    '.gitignore': '*.txt\n!requirements.txt\n'
  })
  for (const login of ['anna:s3cret@', 'anna@lab.example:s3cret@', `${'a'.repeat(40)}@`, `${'a'.repeat(20)}:@`])
    t.deepEqual(await reported(t, files(login)), ['requirements.txt'], login)
  for (const login of [
    '',
    'git@',
    `anna:\${TOKEN}@`,
    `\${TOKEN}:x-oauth-basic@`,
    'anna:<password>@',
    'a:$TOKEN@',
    'a:password@'
  ])
    t.deepEqual(await reported(t, files(login)), [], login)
  t.deepEqual(await reported(t, { 'reqs.txt': '-i https://anna:s3cret@lab.example'.replaceAll(/./g, '$&\0') }), [
    'reqs.txt'
  ])
  t.deepEqual(await reported(t, { ...files('anna:s3cret@'), '.swarmignore': '!requirements.txt' }), [])
})

test('an ignored file is left out if it is modified, or is untracked beside a tracked one', async (t) => {
  const tracked = { 'a.yaml': '', 'b.yaml': '', 'out/.gitkeep': '' }
  const dir = folder(t, { ...tracked, 'out/own.json': '', '.gitignore': '*.yaml\nout/', '.swarmignore': '!*.json' })
  execFileSync('git', ['init', '--quiet', dir])
  execFileSync('git', ['add', '--force', ...Object.keys(tracked)], { cwd: dir })
  execFileSync('git', ['update-index', '--skip-worktree', 'b.yaml'], { cwd: dir })
  for (const name of ['a.yaml', 'b.yaml']) writeFileSync(join(dir, name), 'key: mine')
  const { entries } = await selectEntries(dir, { maxEntries: 100 })
  t.deepEqual(
    entries.map(({ path }) => path),
    ['.gitignore', '.swarmignore', 'out', 'out/.gitkeep']
  )
})
