import * as fs from 'node:fs'
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { tmpdir } from 'node:os'
import { dirname, join, relative } from 'node:path'
import test, { type ExecutionContext } from 'ava'

/** Makes a small clone with a module, a Python file and two packages, one of which only development needs. */
function makeClone(t: ExecutionContext) {
  const folder = fs.mkdtempSync(join(tmpdir(), 'swarm-copies-'))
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

/** Starts a process that uses a copy until it is ended, as a node does. */
async function use(t: ExecutionContext, root: string, home: string) {
  const program = `
    const { useCopy } = await import(${JSON.stringify(new URL('copies.ts', import.meta.url).href)})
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
      (entry) => entry.isFile() && !/(?:copied-from|stamps)\.json$|\/users$/.test(join(entry.parentPath, entry.name))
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
