import { spawn, spawnSync } from 'node:child_process'
import { readdirSync, watch } from 'node:fs'
import {
  chmod,
  link,
  lstat,
  mkdir,
  mkdtemp,
  readdir,
  readFile,
  readlink,
  rm,
  symlink,
  truncate,
  writeFile
} from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { Duplex, Writable } from 'node:stream'
import { pipeline } from 'node:stream/promises'
import { fileURLToPath } from 'node:url'
import test, { type ExecutionContext } from 'ava'
import { download } from './download.ts'
import type { StartSending } from './incoming.ts'
import { copyName, parseCopyPaths, uploadName } from './places.ts'
import { runRemotely } from './remote-program.ts'
import { UPLOAD_TRAILER, openUpload } from './upload.ts'

const program = (name: string): string =>
  fileURLToPath(new URL(`../../../python/_swarm_attach/${name}.py`, import.meta.url))
const ODD = Buffer.from('Mu\xf1oz', 'latin1')

/** A folder that plays a sandbox, with the programs that a provider runs there, and one of this machine. */
async function setUp(t: ExecutionContext) {
  const dir = await mkdtemp(join(tmpdir(), 'swarm-copy-'))
  t.teardown(() => rm(dir, { recursive: true, force: true }))
  const job = join(dir, 'job')
  const here = join(dir, 'here')
  await Promise.all([mkdir(job), mkdir(here)])
  const run = (...argv: string[]) => {
    const shell = spawn('python3', ['-I', '-S', program('shell')], {
      cwd: job,
      env: { ...process.env, PLACE: job, TMPDIR: dir }
    })
    // A program that ends before it has read all has its last words read all the same, as over the stream of a node.
    shell.stdin.on('error', () => {})
    const writable = new Writable({
      write: (chunk, _, done) => void shell.stdin.write(chunk, () => done()),
      final: (done) => void shell.stdin.end(() => done()),
      destroy: (error, done) => done(shell.stdin.destroy() && error)
    })
    const socket = Duplex.from({ readable: shell.stdout, writable })
    t.teardown(() => shell.kill())
    return { shell, socket, ...runRemotely(socket, ['python3', '-I', program('files'), ...argv]) }
  }
  const get = async (remote: string, local: string) => {
    const start: StartSending = async (...position) => run('send', remote, ...position)
    return await download(start, { local, name: copyName({ job: 'train', remote }), onProgress: () => {} })
  }
  const put = async (local: string, remote: string, name: string) => {
    const { pipes, ended } = run('receive', remote, name)
    const { stream } = await openUpload(local)
    pipes.resume()
    await Promise.race([
      pipeline(async function* () {
        yield* stream
        yield UPLOAD_TRAILER
      }, pipes),
      ended
    ])
    await ended
  }
  return { job, here, run, get, put }
}

/** Resolves as soon as the names in a folder are what they should be. */
async function untilHolds(folder: string, isSo: (names: string[]) => boolean): Promise<void> {
  await new Promise<void>((resolve) => {
    const look = (): void => {
      if (!isSo(readdirSync(folder))) return
      watcher.close()
      resolve()
    }
    const watcher = watch(folder, look)
    look()
  })
}

async function fill(folder: string): Promise<void> {
  await mkdir(join(folder, 'sub'), { recursive: true })
  await writeFile(join(folder, 'key'), 'secret')
  await chmod(join(folder, 'key'), 0o600)
  await writeFile(Buffer.concat([Buffer.from(`${folder}/`), ODD]), 'odd')
  await writeFile(join(folder, 'large'), Buffer.alloc(3_000_001, 'x'))
  await link(join(folder, 'large'), join(folder, 'same'))
  await symlink('../key', join(folder, 'sub', 'to-key'))
}

async function check(t: ExecutionContext, folder: string): Promise<void> {
  t.deepEqual(
    (await readdir(folder, { encoding: 'buffer' })).map(String).sort(),
    [String(ODD), 'key', 'large', 'same', 'sub'].sort()
  )
  t.is((await lstat(join(folder, 'key'))).mode & 0o777, 0o600)
  t.is(await readFile(Buffer.concat([Buffer.from(`${folder}/`), ODD]), 'utf8'), 'odd')
  t.is((await readFile(join(folder, 'same'))).length, 3_000_001)
  t.is(await readlink(join(folder, 'sub', 'to-key')), '../key')
}

test('a folder comes from a job with its modes, links and odd names, and goes back', async (t) => {
  const { job, here, get, put } = await setUp(t)
  await fill(join(job, 'run'))
  await get('run', here)
  await check(t, join(here, 'run'))
  await put(join(here, 'run'), '$PLACE', 'run2')
  await check(t, join(job, 'run2'))
  t.deepEqual([...(await readdir(here)), ...(await readdir(job))], ['run', 'run', 'run2'], 'nothing else is left')
})

test('a copy replaces older files and keeps the others of the folder', async (t) => {
  const { job, here, get, put } = await setUp(t)
  for (const [folder, text] of [
    [job, 'new'],
    [here, 'old']
  ] as const) {
    await mkdir(join(folder, 'run'))
    await writeFile(join(folder, 'run', 'model'), text)
    await writeFile(join(folder, 'run', text), '')
  }
  await get('run', here)
  t.is(await readFile(join(here, 'run', 'model'), 'utf8'), 'new')
  t.deepEqual((await readdir(join(here, 'run'))).sort(), ['model', 'new', 'old'])
  await writeFile(join(here, 'one'), 'one')
  await put(join(here, 'one'), 'run/model', 'one')
  t.is(await readFile(join(job, 'run', 'model'), 'utf8'), 'one')
})

test('a file does not replace a folder, nor a folder a file, and then nothing is changed', async (t) => {
  const { job, here, get, put } = await setUp(t)
  for (const [folder, names] of [
    [job, ['run', 'run/a', 'run/z']],
    [here, ['run', 'run/z']]
  ] as const)
    for (const name of names) await mkdir(join(folder, name))
  for (const file of [join(job, 'run', 'b'), join(here, 'run', 'a')]) await writeFile(file, 'old')
  await t.throwsAsync(get('run', here), { message: /run\/a is not a directory, but the source is/ })
  t.deepEqual((await readdir(join(here, 'run'))).sort(), ['a', 'z'])
  await t.throwsAsync(put(join(here, 'run'), '.', 'run'), {
    message: /run\/a is a directory, but the source is not/
  })
  t.deepEqual((await readdir(join(job, 'run'))).sort(), ['a', 'b', 'z'])
})

test('a slash or a dot at the end of a path means what it means to cp -r, in both directions', async (t) => {
  const { job, here, get, put } = await setUp(t)
  const byCp = join(here, '..', 'cp')
  for (const top of [job, here, byCp]) {
    for (const folder of ['from', 'to']) await mkdir(join(top, folder), { recursive: true })
    await writeFile(join(top, 'from', 'a'), 'a')
  }
  const namesIn = async (top: string) => (await readdir(top, { recursive: true })).sort()
  for (const [from, to] of [
    ['from/.', 'to'],
    ['from/.', 'new/'],
    ['from/', 'to/'],
    ['from/a', 'missing/'],
    ['from/a', 'new/a/']
  ] as const) {
    const expected = spawnSync('cp', ['-r', from, to], { cwd: byCp }).status === 0 ? 'fulfilled' : 'rejected'
    const local = `${here}/${from}`
    const ends = await Promise.allSettled([get(from, `${here}/${to}`), put(local, to, uploadName(local))])
    for (const { status } of ends) t.is(status, expected, `${from} ${to}`)
    for (const top of [job, here]) t.deepEqual(await namesIn(top), await namesIn(byCp), `${from} ${to}`)
  }
})

test('a copy that is cut changes nothing on either side', async (t) => {
  const { job, here, run } = await setUp(t)
  await fill(join(job, 'run'))
  const sender = run('send', 'run')
  const start: StartSending = async (...position) => {
    if (position.length > 0) throw new Error('the job has ended')
    return sender
  }
  const onProgress = (bytes: number): void => void (bytes > 500_000 && sender.socket.destroy())
  await t.throwsAsync(download(start, { local: here, name: 'run', onProgress }), { message: 'the job has ended' })
  t.deepEqual(await readdir(here), [])

  const upload = run('receive', '.', 'other')
  const { stream } = await openUpload(join(job, 'run'))
  for await (const piece of stream) {
    upload.pipes.write(piece)
    if (piece.length > 100_000) break
  }
  // The program has begun once its folder is there.
  await untilHolds(job, (names) => names.some((name) => name.startsWith('.swarm-copy-')))
  const gone = new Promise((resolve) => upload.shell.once('exit', resolve))
  upload.socket.destroy()
  await gone
  await untilHolds(job, (names) => names.length === 1)
  t.deepEqual(await readdir(job), ['run'])
})

test('a copy from a job goes on after each lost connection, unless its file has changed meanwhile', async (t) => {
  const { job, here, run } = await setUp(t)
  await fill(join(job, 'run'))
  const starts: string[][] = []
  let change = async (): Promise<unknown> => undefined
  const copy = async (): Promise<unknown> => {
    let sender: ReturnType<typeof run> | undefined
    let cutAt = 500_000
    const start: StartSending = async (...position) => {
      starts.push(position)
      if (position.length > 0) await change()
      return (sender = run('send', 'run', ...position))
    }
    const onProgress = (bytes: number): void => {
      if (bytes < cutAt) return
      cutAt += 1_000_000
      sender?.socket.destroy()
    }
    return await download(start, { local: here, name: 'run', onProgress })
  }
  await copy()
  await check(t, join(here, 'run'))
  t.true(starts.length > 2)
  await rm(join(here, 'run'), { recursive: true })
  const isChanged = { message: /large changed while the connection was down/ }
  change = async () => await writeFile(join(job, 'run', 'large'), 'new')
  await t.throwsAsync(copy(), isChanged)
  await rm(join(job, 'run'), { recursive: true })
  await fill(join(job, 'run'))
  const last = ['large', 'same', 'sub'].map((name) => join(job, 'run', name))
  change = async () => await Promise.all(last.map(async (path) => await rm(path, { recursive: true })))
  await t.throwsAsync(copy(), isChanged)
  t.deepEqual(await readdir(here), [])
})

test('a missing file and a folder that cannot be written to are named', async (t) => {
  const { job, here, get, put } = await setUp(t)
  await t.throwsAsync(get('nothing', here), { message: /nothing: No such file or directory/ })
  await t.throwsAsync(put(job, '/proc/nowhere/x', 'x'), { message: '/proc/nowhere: No such file or directory' })
  await t.throwsAsync(put(job, '/sys/x', 'x'), {
    message: /^\/sys: .+; a job can write to its working directory, \$SWARM_OUTPUT and \/tmp$/
  })
})

test('a file with a colon in its name is one of this machine', (t) => {
  const isHere = (path: string): boolean => path === '12:30.csv'
  const up = { job: 'train', remote: '/tmp', isDownload: false }
  for (const local of ['loss 12:30.csv', './12:30.csv', 'logs/12:30.csv', '12:30.csv', 'größe:1'])
    t.deepEqual(parseCopyPaths(local, 'train:/tmp', isHere), { ...up, local })
  t.deepEqual(parseCopyPaths('train:/tmp', '12:30.csv', isHere), { ...up, local: '12:30.csv', isDownload: true })
  t.deepEqual(parseCopyPaths('12:30.csv', '.', isHere), { job: '12', remote: '30.csv', local: '.', isDownload: true })
  t.throws(() => parseCopyPaths('12:31.csv', 'train:/tmp', isHere), { message: /there is no local file 12:31.csv/ })
})

test('a colon before the first slash names a job, and the name of a copy is what was typed', (t) => {
  const down = { job: 'train', remote: '/tmp/a:b', local: '.', isDownload: true }
  t.deepEqual(parseCopyPaths('train:/tmp/a:b', '.'), down)
  t.deepEqual(parseCopyPaths('./a:b', 'train:'), { job: 'train', remote: '', local: './a:b', isDownload: false })
  for (const [from, to] of [
    ['a', 'b'],
    ['a:b', 'c:d'],
    ['loss 12:30.csv', '.']
  ] as const)
    t.throws(() => parseCopyPaths(from, to), { code: 'ERR_USAGE' })
  const names = ['a/b', 'a/b/', '$SWARM_OUTPUT', '', '..'].map((remote) => copyName({ job: 'train', remote }))
  t.deepEqual(names, ['b', 'b', 'SWARM_OUTPUT', 'train', 'train'])
})

test('credential files in a folder are left out and reported, and one that is named is copied', async (t) => {
  const { job, here, put } = await setUp(t)
  for (const name of ['.netrc', 'a.csv']) await writeFile(join(here, name), name)
  await put(here, job, 'folder')
  t.deepEqual(await readdir(join(job, 'folder')), ['a.csv'])
  t.regex((await openUpload(here)).notes.join('\n'), /^\.netrc: it may contain secrets/)
  await put(join(here, '.netrc'), job, 'named')
  t.is(await readFile(join(job, 'named'), 'utf8'), '.netrc')
})

test('a file with holes takes no more room than before, in both directions', async (t) => {
  const { job, here, get, put } = await setUp(t)
  const size = 50_000_000
  await writeFile(join(here, 'sparse'), 'begin')
  await truncate(join(here, 'sparse'), size)
  await put(join(here, 'sparse'), job, 'there')
  await get('there', join(here, 'back'))
  for (const file of [join(job, 'there'), join(here, 'back')]) {
    const info = await lstat(file)
    t.is(info.size, size)
    t.true(info.blocks * 512 < 5_000_000, `${info.blocks}`)
    t.is((await readFile(file)).subarray(0, 6).toString(), 'begin\0')
  }
})

test('links that leave the copied directory are skipped, also through other links and those that are here', async (t) => {
  const { job, here, get } = await setUp(t)
  for (const side of [job, here]) await mkdir(join(side, 'out'))
  await symlink('..', join(here, 'out', 'own'))
  await writeFile(join(job, 'out', 'rows'), '')
  const links = { up: '../private', chain: 'up', far: 'self/own/private', self: '.', good: 'self/rows' }
  for (const [name, target] of Object.entries(links)) await symlink(target, join(job, 'out', name))
  const { notes } = await get('out', here)
  t.deepEqual((await readdir(join(here, 'out'))).sort(), ['good', 'own', 'rows', 'self'])
  t.is(notes.length, 3)
})
