import * as fs from 'node:fs'
import { execFileSync, spawn } from 'node:child_process'
import { once } from 'node:events'
import { tmpdir } from 'node:os'
import { dirname, join, relative } from 'node:path'
import test, { type ExecutionContext } from 'ava'

/** Makes a small clone with a module, a Python file and two packages, one of which only development needs. */
function makeClone(t: ExecutionContext, parent = tmpdir()) {
  const folder = fs.mkdtempSync(join(parent, 'swarm-copies-'))
  t.teardown(() => fs.rmSync(folder, { recursive: true, force: true }))
  const root = join(folder, 'clone')
  const write = (path: string, text: string): void => {
    fs.mkdirSync(dirname(join(root, path)), { recursive: true })
    fs.writeFileSync(join(root, path), text)
  }
  write('package.json', '{}')
  write('node/late.ts', 'first')
  write('node/late.test.ts', '')
  write('node/python/swarm/__init__.py', 'first')
  write('protocol/peer.ts', '')
  write('proto/gen/swarm.js', '')
  write('node_modules/used/index.js', 'first')
  write('node_modules/used/index.d.ts', '')
  write('node_modules/tool/index.js', '')
  write('node_modules/.package-lock.json', '{"packages":{"node_modules/tool":{"dev":true},"node_modules/used":{}}}')
  return { root, write, home: join(folder, 'home') }
}

/** Statements that make a process see another machine. */
const MAC = "Object.defineProperty(process, 'platform', { value: 'darwin' });"
const named = (name: string) => `os.hostname = () => '${name}';`
const booted = (id: string) => `const read = fs.readFileSync;
  fs.readFileSync = (path, ...rest) => (String(path).endsWith('/boot_id') ? '${id}' : read(path, ...rest));`

/** Starts a process that uses a copy until it is ended, as a node does. */
async function use(t: ExecutionContext, root: string, home: string, machine = '') {
  const program = `
    import fs from 'node:fs'
    import os from 'node:os'
    import { syncBuiltinESMExports } from 'node:module'
    const { useCopy } = await import(${JSON.stringify(new URL('copies.ts', import.meta.url).href)})
    ${machine}
    syncBuiltinESMExports()
    process.send(await useCopy({ root: ${JSON.stringify(root)}, isPackage: false }, ${JSON.stringify(home)}, () => '1'))
    process.on('message', () => process.exit())`
  const child = spawn(process.execPath, ['--input-type=module', '-e', program], {
    stdio: ['ignore', 'inherit', 'inherit', 'ipc']
  })
  const ended = once(child, 'exit')
  t.teardown(() => child.kill('SIGKILL'))
  const [copy] = (await once(child, 'message')) as [string]
  return {
    copy,
    read: (path: string) => fs.readFileSync(join(copy, path), 'utf8'),
    end: async (signal?: NodeJS.Signals) => {
      if (signal === undefined) child.send('end')
      else child.kill(signal)
      await ended
    }
  }
}

/** The files below a folder, without notes and lists of users. */
function filesIn(folder: string): string[] {
  return fs
    .readdirSync(folder, { recursive: true, withFileTypes: true })
    .filter(
      (entry) =>
        entry.isFile() && !/(?:copied-from|stamps|integrity)\.json$|\/users$/.test(join(entry.parentPath, entry.name))
    )
    .map((entry) => relative(folder, join(entry.parentPath, entry.name)))
    .filter((path) => !path.includes('users/'))
    .sort()
}

test('a copy has what a running node needs, and stays as it is when the clone and its packages change', async (t) => {
  const { root, write, home } = makeClone(t)
  const node = await use(t, root, home)
  t.deepEqual(filesIn(node.copy), [
    'node/late.ts',
    'node/python/swarm/__init__.py',
    'package.json',
    'proto/gen/swarm.js',
    'protocol/peer.ts'
  ])
  t.deepEqual(filesIn(join(node.copy, '../../node_modules')), ['.package-lock.json', 'used/index.js'])
  write('node/late.ts', 'second')
  fs.rmSync(join(root, 'node', 'python'), { recursive: true })
  fs.rmSync(join(root, 'node_modules'), { recursive: true })
  t.is(node.read('node/late.ts'), 'first')
  t.is(node.read('node/python/swarm/__init__.py'), 'first')
  t.is(node.read('../../node_modules/used/index.js'), 'first')
})

test('nodes with the same files share a copy, and a later one has the files as they are when it starts', async (t) => {
  const { root, write, home } = makeClone(t)
  const [first, together] = await Promise.all([use(t, root, home), use(t, root, home)])
  t.is(together.copy, first.copy)
  write('node/late.ts', 'again')
  const second = await use(t, root, home)
  t.is(second.read('node/late.ts'), 'again')
  t.is(first.read('node/late.ts'), 'first')
  fs.rmSync(join(root, 'node_modules', 'used'), { recursive: true })
  write('node_modules/used/index.js', 'other')
  const third = await use(t, root, home)
  t.is(third.read('../../node_modules/used/index.js'), 'other')
  t.is(second.read('../../node_modules/used/index.js'), 'first')
})

test('files that are written again with the same content need no second copy', async (t) => {
  const { root, write, home } = makeClone(t)
  const first = await use(t, root, home)
  write('node/late.ts', 'first')
  write('node/new.test.ts', '')
  t.is((await use(t, root, home)).copy, first.copy)
})

test('copies that no node uses are removed, also after a crash, and those of clones that are gone', async (t) => {
  const { root, write, home } = makeClone(t)
  const killed = await use(t, root, home)
  await killed.end('SIGKILL')
  write('node/late.ts', 'second')
  const next = await use(t, root, home)
  t.is(next.copy, killed.copy)
  t.is(next.read('node/late.ts'), 'second')
  await next.end()
  fs.rmSync(root, { recursive: true })
  const other = makeClone(t)
  const last = await use(t, other.root, home)
  await last.end()
  const machine = dirname(dirname(dirname(dirname(last.copy))))
  t.is(fs.readdirSync(machine).length, 1)
})

test('other users can read the copy of a clone that was made with a strict umask', async (t) => {
  const { root, home } = makeClone(t)
  const file = 'node/python/swarm/__init__.py'
  fs.chmodSync(join(root, file), 0o600)
  const { copy } = await use(t, root, home)
  t.deepEqual(
    [root, copy].map((folder) => fs.statSync(join(folder, file)).mode & 0o777),
    [0o600, 0o644]
  )
})

const BUNDLER = "require('node:fs').writeFileSync(process.argv[2] + '/bundle.js', 'first')"

test('a damaged copy is rebuilt, and one that Python has added bytecode to is not', async (t) => {
  const { root, write, home } = makeClone(t)
  write('scripts/bundle.ts', BUNDLER)
  const paths = ['node/late.ts', 'bundle.js', '../../node_modules/used/index.js']
  const damages: Array<(copy: string) => void> = [
    (copy) => fs.truncateSync(join(copy, 'bundle.js')),
    (copy) => fs.rmSync(join(copy, 'node'), { recursive: true }),
    (copy) => fs.rmSync(join(copy, '../../node_modules/used/index.js')),
    (copy) => ['integrity.json', 'node/late.ts'].map((path) => fs.truncateSync(join(copy, path)))
  ]
  let node = await use(t, root, home)
  for (const damage of damages) {
    await node.end('SIGKILL')
    damage(node.copy)
    node = await use(t, root, home)
    t.deepEqual(paths.map(node.read), ['first', 'first', 'first'], String(damage))
  }
  fs.mkdirSync(join(node.copy, 'node/python/__pycache__'))
  t.is((await use(t, root, home, booted('later'))).copy, node.copy)
})

for (const [system, before, after] of [
  ['with', booted('first'), booted('second')],
  ['without', booted(''), `${booted('')} os.uptime = () => 0;`]
])
  test(`after a reboot ${system} boot IDs, a file that kept only its metadata is copied again`, async (t) => {
    const { root, home } = makeClone(t)
    const first = await use(t, root, home, before)
    await first.end('SIGKILL')
    const file = join(first.copy, 'node/late.ts')
    execFileSync('touch', ['-r', file, join(root, 'times')])
    fs.writeFileSync(file, Buffer.alloc('first'.length))
    execFileSync('touch', ['-r', join(root, 'times'), file])
    t.is((await use(t, root, home, after)).read('node/late.ts'), 'first')
  })

test('a lock from before the boot does not delay a start, even if its pid is in use again', async (t) => {
  const { root, write, home } = makeClone(t)
  const first = await use(t, root, home)
  fs.writeFileSync(join(first.copy, '../lock'), String(process.pid))
  write('node/late.ts', 'second')
  t.is((await use(t, root, home, 'os.uptime = () => 0;')).read('node/late.ts'), 'second')
})

test('a Mac keeps its copy when its host name changes', async (t) => {
  const { root, home } = makeClone(t, '/var/tmp')
  const first = await use(t, root, home, MAC + named('laptop.local'))
  t.is((await use(t, root, home, MAC + named('laptop.lan'))).copy, first.copy)
})

test("another machine's copy is removed only if it was released long ago", async (t) => {
  const { root, home } = makeClone(t)
  const on = (name: string) => use(t, root, home, named(name))
  const [running, stopped, gone] = await Promise.all([on('running'), on('stopped'), on('gone')])
  // From here, a process on another machine looks like one that was killed.
  await Promise.all([running.end('SIGKILL'), stopped.end(), gone.end()])
  for (const { copy } of [running, gone]) fs.utimesSync(join(copy, '../../users'), 0, 0)
  await on('here')
  t.deepEqual(
    [running, stopped, gone].map(({ copy }) => fs.existsSync(copy)),
    [true, true, false]
  )
  t.is(fs.readdirSync(home).length, 3)
})
