import { execFileSync } from 'node:child_process'
import { chownSync, existsSync, utimesSync, mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import test, { type ExecutionContext } from 'ava'
import { canSwitchUser } from '../../../machine/privileged/host/_other-user.ts'
import { selectEntries } from '../select.ts'
import { asCaller } from '../../../core/caller-env.ts'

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

test('a tracked file is uploaded although it is ignored and modified, but not an untracked one beside it', async (t) => {
  const tracked = { 'a.yaml': '', 'b.yaml': '', 'out/.gitkeep': '' }
  const dir = folder(t, { ...tracked, 'out/own.json': '', '.gitignore': '*.yaml\nout/', '.swarmignore': '!*.json' })
  execFileSync('git', ['init', '--quiet', dir])
  execFileSync('git', ['add', '--force', ...Object.keys(tracked)], { cwd: dir })
  execFileSync('git', ['update-index', '--skip-worktree', 'b.yaml'], { cwd: dir })
  for (const name of ['a.yaml', 'b.yaml']) writeFileSync(join(dir, name), 'key: mine')
  const { entries } = await selectEntries(dir, { maxEntries: 100 })
  t.deepEqual(
    entries.map(({ path }) => path),
    ['.gitignore', '.swarmignore', 'a.yaml', 'b.yaml', 'out', 'out/.gitkeep']
  )
})

/** A repository in `p`, and git and uploads of a user whose home is beside it. */
function repository(t: ExecutionContext, files: Record<string, string>, variables: Record<string, string> = {}) {
  const root = folder(t, files)
  const user = Object.fromEntries(
    Object.entries({ HOME: 'home', ...variables }).map(([name, path]) => [name, join(root, path)])
  )
  const git = (dir: string, line: string): string =>
    execFileSync('git', `-c user.name=a -c user.email=a@b -c protocol.file.allow=always ${line}`.split(' '), {
      cwd: join(root, dir),
      env: { PATH: process.env['PATH'], ...user },
      encoding: 'utf8',
      stdio: 'pipe'
    })
  git('.', 'init p')
  const upload = async (dir: string) => {
    const select = async () => await selectEntries(join(root, dir), { maxEntries: 1000 })
    const { entries, leftOut, warnings } = await asCaller(new URLSearchParams(user).toString(), select)
    return {
      files: entries.flatMap(({ type, path }) => (type === 'folder' ? [] : path)).sort(),
      notes: leftOut.join('\n'),
      warnings: warnings.join('\n')
    }
  }
  const listed = (dir: string): string[] =>
    git(dir, 'ls-files -z -co --exclude-standard').split('\0').slice(0, -1).sort()
  return { root, git, upload, listed }
}

const empty = (names: string): Record<string, string> => Object.fromEntries(names.split(' ').map((name) => [name, '']))

test('an upload has the files that git lists, for random rules in all of its files', async (t) => {
  let seed = 1 + Math.floor(Math.random() * 1e9)
  t.log(`seed ${seed}`)
  const below = (count: number): number => (seed = (seed * 48271) % 2147483647) % count
  const patterns = 'a a/ /a b/ *.x *.X f.* /f.x a/* a/** **/b a/b w/a /w/f.x w/**/g.y [!f].* */b/ ?.y A'.split(' ')
  const names = ['', 'a/', 'w/', 'w/a/', 'w/a/b/', 'w/b/'].flatMap((dir) =>
    ['f.x', 'g.y', 'H.X'].map((name) => `p/${dir}${name}`)
  )
  const lists = 'home/.config/git/ignore p/.git/info/exclude p/.gitignore p/w/.gitignore p/w/a/.gitignore'
  const { root, git, upload, listed } = repository(t, empty(`${names.join(' ')} ${lists}`))
  git('p', 'add w/a/b/f.x')
  for (let round = 0; round < 10; round++) {
    git('p', `config core.ignoreCase ${round % 2 === 0}`)
    for (const list of lists.split(' '))
      writeFileSync(
        join(root, list),
        Array.from({ length: below(4) }, () => `${below(3) ? '' : '!'}${patterns[below(patterns.length)]}\n`).join('')
      )
    for (const dir of ['p', 'p/w']) t.deepEqual((await upload(dir)).files, listed(dir), `round ${round}`)
  }
})

test("the caller's global rules apply, the note names each rule, and .swarmignore overrides it", async (t) => {
  const config = '[core]\nexcludesFile = ~/list'
  for (const [files, variables] of [
    [{ 'home/.gitconfig': config, 'home/list': '*.own' }, {}],
    [{ other: config, 'home/list': '*.own' }, { GIT_CONFIG_GLOBAL: 'other' }],
    [{ 'xdg/git/ignore': '*.own' }, { XDG_CONFIG_HOME: 'xdg' }]
  ] as const) {
    const project = { ...empty('p/a.own p/data/b.own p/data/c'), 'p/.git/info/exclude': 'data/' }
    const { root, upload } = repository(t, { ...files, ...project }, variables)
    t.regex((await upload('p')).notes, /^a\.own, data\/: listed in \/.* \(\*\.own\), \.git\/info\/exclude \(data\/\);/)
    writeFileSync(join(root, 'p/.swarmignore'), Buffer.from('\uFEFF!a.own\r\n!data/\r\n', 'utf16le'))
    t.deepEqual((await upload('p')).files, ['.swarmignore', 'a.own', 'data/c'])
  }
})

test("worktrees, submodules and another user's repository have their rules, which spare tracked files", async (t) => {
  const { root, git, upload, listed } = repository(t, { 'p/kept.own': '', 'p/.git/info/exclude': '*.own' })
  for (const line of ['add -f kept.own', 'commit -m a', 'worktree add ../tree', 'submodule add ./ lib']) git('p', line)
  writeFileSync(join(root, 'p/.git/modules/lib/info/exclude'), 'notes')
  for (const name of ['tree/new.own', 'tree/kept.own', 'p/lib/notes', 'p/notes', 'p/new.own'])
    writeFileSync(join(root, name), 'a')
  t.deepEqual((await upload('tree')).files, listed('tree'))
  t.deepEqual((await upload('p/lib')).files, listed('p/lib'))
  if (canSwitchUser()) chownSync(join(root, 'p'), 65534, 65534)
  t.deepEqual((await upload('p')).files, ['.gitmodules', 'kept.own', 'lib/kept.own', 'notes'])
})

test('a working directory that is ignored as a whole is uploaded with a warning, and the other rules apply', async (t) => {
  const project = empty('p/a/w/main.py p/a/w/lib/b.txt p/a/w/c.own')
  for (const rule of ['*', '/*', 'a/', '*\n!*/', 'a/w/*', 'a/**']) {
    const { files, warnings } = await repository(t, { ...project, 'p/.gitignore': `${rule}\n*.own` }).upload('p/a/w')
    t.deepEqual(files, ['lib/b.txt', 'main.py'], rule)
    t.regex(warnings, /^.* \.\.\/\.\.\/\.gitignore \(.+\) ignores all/m)
  }
  t.deepEqual((await repository(t, { ...project, 'p/.gitignore': '*\n!*/\n!*.py' }).upload('p/a/w')).files, ['main.py'])
})

test('if git cannot read its settings, the default files apply, with a warning', async (t) => {
  const { root, upload } = repository(t, { ...empty('p/a p/b'), 'p/.git/info/exclude': 'b' })
  writeFileSync(join(root, 'p/.git/config'), '[')
  const { files, warnings } = await upload('p')
  t.deepEqual(files, ['a'])
  t.regex(warnings, /^cannot read git's settings/m)
})

const asRoot = canSwitchUser() ? test.serial : test.serial.skip

asRoot("[needs root] a node under sudo runs no program that a user's repository configures", async (t) => {
  const files = { 'p/.gitignore': '*.pt', 'p/.gitattributes': 'a.pt filter=a\nb.pt filter=b' }
  const { root, git, upload } = repository(t, { ...files, 'p/a.pt': '1', 'p/b.pt': '1', 'p/c.pt': '1' })
  git('p', 'add -f .')
  writeFileSync(join(root, 'program'), `#!/bin/sh\ntouch ${root}/ran`, { mode: 0o755 })
  for (const key of ['filter.a.clean', 'filter.b.process', 'core.fsmonitor']) git('p', `config ${key} ${root}/program`)
  git('p', 'config filter.b.required true')
  writeFileSync(join(root, 'p/c.pt'), '2')
  for (const name of ['a.pt', 'b.pt', 'c.pt']) utimesSync(join(root, 'p', name), 1, 1)
  execFileSync('chown', ['-R', '65534', root])
  const { env } = process
  t.teardown(() => void (process.env = env))
  process.env = { ...env, SUDO_UID: '65534' }
  const uploaded = await upload('p')
  t.false(existsSync(join(root, 'ran')))
  t.deepEqual(uploaded.files, ['.gitattributes', '.gitignore', 'a.pt', 'b.pt', 'c.pt'])
})
