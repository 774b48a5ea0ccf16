import { randomBytes } from 'node:crypto'
import {
  chmodSync,
  existsSync,
  linkSync,
  lstatSync,
  lutimesSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  readlinkSync,
  rmSync,
  symlinkSync,
  truncateSync,
  utimesSync,
  writeFileSync
} from 'node:fs'
import { createServer } from 'node:net'
import { once } from 'node:events'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import test, { type ExecutionContext } from 'ava'
import fc from 'fast-check'
import { digestOfContent } from './content-digest.ts'
import { ArchiveError, ArchiveErrorCode } from './errors.ts'
import { inspectArchive } from './inspect.ts'
import { packDirectory } from './pack.ts'
import { unpackArchive } from './unpack.ts'

/** A folder for this test with the given files. A text that begins with → is a link to the rest of it. */
function folder(t: ExecutionContext, files: Record<string, string> = {}): string {
  const path = mkdtempSync(join(tmpdir(), 'swarm-archive-'))
  t.teardown(() => rmSync(path, { recursive: true, force: true }))
  return fill(path, files)
}

function fill(path: string, files: Record<string, string>): string {
  for (const [name, text] of Object.entries(files)) {
    mkdirSync(dirname(join(path, name)), { recursive: true })
    if (text.startsWith('→')) symlinkSync(text.slice(1), join(path, name))
    else writeFileSync(join(path, name), text)
  }
  return path
}

/** Everything in a folder, in the form that `fill` takes. Empty folders are `name/`. */
function contentOf(path: string): Record<string, string> {
  const found: Record<string, string> = {}
  for (const name of readdirSync(path, { recursive: true }) as string[]) {
    const info = lstatSync(join(path, name))
    if (info.isSymbolicLink()) found[name] = `→${readlinkSync(join(path, name))}`
    else if (info.isFile()) found[name] = readFileSync(join(path, name), 'utf8')
    else if (readdirSync(join(path, name)).length === 0) found[`${name}/`] = ''
  }
  return found
}

async function packed(t: ExecutionContext, files: Record<string, string>): Promise<string[]> {
  const { file } = await packDirectory(folder(t, files), { into: folder(t) })
  return (await inspectArchive(file)).entries.map((entry) => entry.path)
}

test('files that may contain secrets are left out and reported, unless an ignore file includes them', async (t) => {
  const files = { '.env': 'KEY=1', 'sub/.env.local': 'KEY=2', '.env.example': 'KEY=', 'a.py': '' }
  const { leftOut } = await packDirectory(folder(t, files), { into: folder(t) })
  t.deepEqual(
    leftOut.map((line) => line.split(':', 1)[0]),
    ['.env', 'sub/.env.local']
  )
  t.deepEqual(await packed(t, files), ['.env.example', 'a.py', 'sub'])
  const back = { ...files, '.swarmignore': '!.env\n' }
  t.deepEqual(await packed(t, back), ['.env', '.env.example', '.swarmignore', 'a.py', 'sub'])
})

test('unpacking restores files, modes and links', async (t) => {
  const long = `deep/${'d'.repeat(120)}/${'e'.repeat(120)}/ü.txt`
  const files = {
    'train.py': 'print(1)\n',
    'bin/run': '#!/bin/sh\n',
    [long]: 'long',
    '@at': '',
    latest: '→bin/run',
    'bin/up': '→../train.py',
    'a b\nc': 'odd'
  }
  const dir = folder(t, files)
  chmodSync(join(dir, 'bin/run'), 0o700)
  mkdirSync(join(dir, 'empty'))
  const result = await packDirectory(dir, { into: join(folder(t), 'blobs') })
  t.is(result.file.endsWith(`/${result.sha256}.tar.zst`), true)
  t.like(result, { sizeBytes: lstatSync(result.file).size, files: 5, leftOut: [] })
  const dest = join(folder(t), 'work')
  const contents = await unpackArchive(result.file, dest, { sha256: result.sha256 })
  t.deepEqual(contentOf(dest), { ...files, 'empty/': '' })
  t.is(lstatSync(join(dest, 'bin/run')).mode & 0o7777, 0o755)
  t.is(lstatSync(join(dest, 'train.py')).mode & 0o7777, 0o644)
  t.is(lstatSync(join(dest, 'empty')).mode & 0o7777, 0o755)
  t.is(contents.unpackedBytes, 9 + 10 + 4 + 3)
})

test('files, folders and links keep their modification times, also within a second', async (t) => {
  const dir = folder(t, { 'z/old': '1', 'a/new': '2', link: '→a/new', [`${'n'.repeat(120)}ü`]: '', ancient: '' })
  const names = ['z/old', 'z', 'a/new', 'a', 'link', `${'n'.repeat(120)}ü`]
  for (const [at, name] of names.entries()) lutimesSync(join(dir, name), 0, 1_700_000_000 + at / 8)
  utimesSync(join(dir, 'ancient'), 1, 1)
  const dest = join(folder(t), 'work')
  await unpackArchive((await packDirectory(dir, { into: folder(t) })).file, dest)
  for (const name of names) t.is(lstatSync(join(dest, name)).mtimeMs, lstatSync(join(dir, name)).mtimeMs, name)
  t.is(lstatSync(join(dest, 'ancient')).mtime.getUTCFullYear(), 1980, 'zip files have no earlier times')
})

test('the results of earlier runs do not change an upload', async (t) => {
  const dir = folder(t, { 'train.py': '', 'swarm-results/.gitignore': '*' })
  utimesSync(join(dir, 'swarm-results'), 1e9, 1e9)
  const before = await packDirectory(dir, { into: folder(t) })
  fill(dir, { 'swarm-results/train/log.txt': 'done' })
  t.is((await packDirectory(dir, { into: folder(t) })).sha256, before.sha256)
})

test('the digest of the content depends on nothing else', async (t) => {
  const names = ['b.txt', 'a.txt', 'dir/z', 'dir/y', 'B.txt']
  const digest = async (order: string[], mtime: number, mode: number): Promise<string> => {
    const dir = folder(t)
    for (const name of order) {
      fill(dir, { [name]: `content of ${name}` })
      chmodSync(join(dir, name), mode)
      utimesSync(join(dir, name), mtime, mtime)
    }
    return await digestOfContent((await packDirectory(dir, { into: folder(t) })).file)
  }
  const first = await digest(names, 1e9, 0o600)
  t.is(await digest([...names].reverse(), 1.5e9, 0o664), first)
  t.not(await digest(names, 1e9, 0o700), first)
})

test('an archive is one frame, also if its last bytes are read before others are compressed', async (t) => {
  const top = folder(t)
  // Nothing has to be read for these.
  for (const name of ['a', 'b', 'c']) mkdirSync(join(top, name))
  const { file } = await packDirectory(top, { into: folder(t) })
  t.is(readFileSync(file).lastIndexOf(Buffer.from('28b52ffd', 'hex')), 0)
})

test('a hard link is packed as a file of its own', async (t) => {
  const dir = folder(t, { a: 'same' })
  linkSync(join(dir, 'a'), join(dir, 'b'))
  const { file } = await packDirectory(dir, { into: folder(t) })
  const copies = await packDirectory(folder(t, { a: 'same', b: 'same' }), { into: folder(t) })
  t.is(await digestOfContent(file), await digestOfContent(copies.file))
  t.deepEqual(
    (await inspectArchive(file)).entries.map((entry) => entry.type),
    ['file', 'file']
  )
})

test('paths in `without` are never packed, whatever links lead to them and whatever ignore files say', async (t) => {
  const files = {
    'train.py': '',
    '.env': 'KEY=1',
    'conf/job.yaml': 'env: {KEY: 1}',
    'conf/.env': 'other',
    here: '→conf'
  }
  const dir = folder(t, { ...files, '.swarmignore': '!.env\n' })
  const without = [join(dir, '.env'), join(dir, 'here/job.yaml'), join(dir, 'gone')]
  const { file } = await packDirectory(dir, { into: folder(t), without })
  const kept = (await inspectArchive(file)).entries.map((entry) => entry.path)
  t.deepEqual(kept, ['.swarmignore', 'conf', 'conf/.env', 'here', 'train.py'])
})

test('.gitignore and .swarmignore are applied in all folders, and .git is never packed', async (t) => {
  const kept = await packed(t, {
    '.gitignore': '*.log\n/data/\n!keep.log\nbuild/\n',
    '.swarmignore': '!/data/\nsecret*\n',
    'a.log': '',
    'keep.log': '',
    'secret.key': '',
    'data/set.bin': '',
    'data/.gitignore': '*.tmp\n',
    'data/x.tmp': '',
    'x.tmp': '',
    'sub/.swarmignore': '!b.log\n/only.txt\n',
    'sub/b.log': '',
    'sub/c.log': '',
    'sub/only.txt': '',
    'sub/deeper/only.txt': '',
    'sub/build/out.o': '',
    '.git/config': ''
  })
  t.deepEqual(
    kept.filter((path) => !path.includes('ignore')),
    ['data', 'data/set.bin', 'keep.log', 'sub', 'sub/b.log', 'sub/deeper', 'sub/deeper/only.txt', 'x.tmp']
  )
})

test('an empty folder can be packed and unpacked', async (t) => {
  const { file, files } = await packDirectory(folder(t), { into: folder(t) })
  t.is(files, 0)
  const dest = join(folder(t), 'work')
  await unpackArchive(file, dest)
  t.deepEqual(readdirSync(dest), [])
})

test('links that lead out are left out with one note, which names those that --include would send', async (t) => {
  const outside = folder(t, { 'core.log': '', '.netrc': '' })
  const dir = folder(t, {
    a: '',
    dangling: '→sub/../../missing',
    homes: '→/home',
    login: `→${outside}/.netrc`,
    'sub/log': `→${outside}/core.log`
  })
  const { file, leftOut } = await packDirectory(dir, { into: folder(t) })
  t.deepEqual(
    (await inspectArchive(file)).entries.map((entry) => entry.path),
    ['a', 'sub']
  )
  t.deepEqual(leftOut, [
    'dangling, homes, login, sub/log: links that lead out of the upload; if the program needs sub/log, use --include NAME'
  ])
})

test('an absolute or indirect link into the folder becomes relative', async (t) => {
  const dir = folder(t, { a: 'a', 'sub/b': 'b', indirect: '→sub/../a' })
  symlinkSync(join(dir, 'a'), join(dir, 'sub/absolute'))
  symlinkSync(join(dir, 'not/yet'), join(dir, 'later'))
  const { file, leftOut } = await packDirectory(dir, { into: folder(t) })
  const dest = join(folder(t), 'work')
  await unpackArchive(file, dest)
  t.deepEqual(leftOut, [])
  t.deepEqual(
    ['indirect', 'sub/absolute', 'later'].map((link) => readlinkSync(join(dest, link))),
    ['a', '../a', 'not/yet']
  )
})

test('an absolute link still leads through the links of the folder', async (t) => {
  const dir = folder(t, { 'run1/model': '', latest: '→run1' })
  const alias = join(folder(t, { project: `→${dir}` }), 'project')
  symlinkSync(join(alias, 'latest/model'), join(dir, 'best'))
  const { file } = await packDirectory(dir, { into: folder(t) })
  const dest = join(folder(t), 'work')
  await unpackArchive(file, dest)
  t.is(readlinkSync(join(dest, 'best')), 'latest/model')
})

test('sockets are left out and reported', async (t) => {
  const dir = folder(t, { a: '' })
  const server = createServer().listen(join(dir, 'sock'))
  await once(server, 'listening')
  t.teardown(() => server.close())
  const { leftOut, files } = await packDirectory(dir, { into: folder(t) })
  t.deepEqual([leftOut, files], [['sock: not a regular file, directory or symlink'], 1])
})

test('a virtual environment of Python is left out and reported, since it only works where it was made', async (t) => {
  const dir = folder(t, { 'a/.venv/pyvenv.cfg': '', 'a/.venv/bin/python': '→/usr/bin/python3', 'a/b.py': '', c: '' })
  const { file, leftOut } = await packDirectory(dir, { into: folder(t) })
  t.deepEqual(
    (await inspectArchive(file)).entries.map((entry) => entry.path),
    ['a', 'a/b.py', 'c']
  )
  t.regex(leftOut.join(), /^a\/\.venv: a virtual environment only works on this machine$/)
})

test('the files beside an ignored virtual environment are packed', async (t) => {
  const dir = folder(t, { '.gitignore': 'bin', 'a/pyvenv.cfg': '', 'a/bin/python': '→/usr/bin/python3', 'a/b.py': '' })
  const { file, leftOut } = await packDirectory(dir, { into: folder(t) })
  t.true((await inspectArchive(file)).entries.some((entry) => entry.path === 'a/b.py'))
  t.notRegex(leftOut.join(), /virtual environment/)
})

test('a folder that is too large is refused with advice, and leaves no file', async (t) => {
  const noise =
    fc.sample(fc.uint8Array({ minLength: 5000, maxLength: 5000 }), { numRuns: 1, seed: 1 })[0] ?? new Uint8Array()
  const dir = folder(t, { small: 'x' })
  writeFileSync(join(dir, 'big.bin'), noise)
  const into = folder(t)
  const error = await t.throwsAsync(packDirectory(dir, { into, maxBytes: 1000 }), {
    instanceOf: ArchiveError,
    code: ArchiveErrorCode.tooLarge
  })
  t.regex(error?.message ?? '', /\.swarmignore \(largest: big\.bin /)
  await t.throwsAsync(packDirectory(dir, { into, maxEntries: 1 }), {
    code: ArchiveErrorCode.tooLarge,
    message: /more than 1 files/
  })
  t.deepEqual(readdirSync(into), [])
})

test('a folder that is clearly too large is refused before anything is packed', async (t) => {
  const into = join(folder(t), 'into')
  const noisy = folder(t)
  for (const name of ['a', 'b', 'c']) writeFileSync(join(noisy, name), randomBytes(200_000))
  await t.throwsAsync(packDirectory(noisy, { into, maxBytes: 500_000 }), { message: /packs to more than/ })
  const sparse = folder(t, { zeros: '' })
  truncateSync(join(sparse, 'zeros'), 5 * 2 ** 30)
  await t.throwsAsync(packDirectory(sparse, { into }), { message: /unpacks to more than 4096 MiB/ })
  t.false(existsSync(into))
})

test('a folder that only just fits is packed, also if only distant repetitions make it fit', async (t) => {
  const block = randomBytes(2 ** 19)
  const contents = [Buffer.concat([block, block, block]), Buffer.concat([block, Buffer.alloc(40_000)])]
  for (const content of contents) {
    const dir = folder(t)
    writeFileSync(join(dir, 'data'), content)
    const { sizeBytes } = await packDirectory(dir, { into: folder(t) })
    t.true(sizeBytes < content.length)
    t.like(await packDirectory(dir, { into: folder(t), maxBytes: sizeBytes }), { sizeBytes })
  }
})

test('a missing folder, a file instead of a folder, and an abort give different errors', async (t) => {
  const into = folder(t)
  const dir = folder(t, { a: '' })
  await t.throwsAsync(packDirectory(join(dir, 'none'), { into }), {
    code: ArchiveErrorCode.source,
    message: /does not exist/
  })
  await t.throwsAsync(packDirectory(join(dir, 'a'), { into }), {
    code: ArchiveErrorCode.source,
    message: /is not a directory/
  })
  await t.throwsAsync(packDirectory(dir, { into, signal: AbortSignal.abort() }), { name: 'AbortError' })
  t.deepEqual(readdirSync(into), [])
})

test('unpacking never overwrites anything, and checks the digest first', async (t) => {
  const { file, sha256 } = await packDirectory(folder(t, { a: 'x' }), { into: folder(t) })
  const dest = folder(t, { mine: 'x' })
  await t.throwsAsync(unpackArchive(file, dest), { code: ArchiveErrorCode.destination })
  t.deepEqual(contentOf(dest), { mine: 'x' })
  await t.throwsAsync(
    unpackArchive(file, join(dest, 'new'), { sha256: sha256.replace(/^./, (digit) => (digit === '0' ? '1' : '0')) }),
    { code: ArchiveErrorCode.digest }
  )
  await t.throwsAsync(unpackArchive(file, join(dest, 'new'), { maxBytes: 10 }), { code: ArchiveErrorCode.tooLarge })
  t.deepEqual(contentOf(dest), { mine: 'x' })
})

test('packing and unpacking restores any tree of files', async (t) => {
  const name = fc
    .stringMatching(/^[a-zA-Z0-9._ äß→-]{1,12}$/)
    .filter((text) => !['.', '..', '.git', '.gitignore', '.swarmignore'].includes(text))
  const path = fc.array(name, { minLength: 1, maxLength: 4 }).map((parts) => parts.join('/'))
  const text = fc.string({ maxLength: 2000 }).filter((value) => !value.startsWith('→'))
  const tree = fc.dictionary(path, text, { maxKeys: 12 }).filter((files) => {
    const paths = Object.keys(files)
    return !paths.some((one) => paths.some((other) => other.startsWith(`${one}/`)))
  })
  await fc.assert(
    fc.asyncProperty(tree, async (files) => {
      const base = folder(t)
      const dir = fill(join(base, 'in'), files)
      mkdirSync(dir, { recursive: true })
      const { file, sha256 } = await packDirectory(dir, { into: join(base, 'blobs') })
      await unpackArchive(file, join(base, 'out'), { sha256 })
      t.deepEqual(contentOf(join(base, 'out')), contentOf(dir))
      rmSync(base, { recursive: true })
    }),
    { numRuns: 40 }
  )
})

/** Names as their bytes in Latin-1, which keeps every byte apart. */
function namesIn(dir: string): string[] {
  const names = readdirSync(dir, { encoding: 'buffer' }).map((name) => name.toString('latin1'))
  return names.sort()
}

function fillBytes(dir: string, files: Record<string, string>): void {
  for (const [name, text] of Object.entries(files)) {
    const path = Buffer.concat([Buffer.from(`${dir}/`), Buffer.from(name, 'latin1')])
    if (name.endsWith('/')) mkdirSync(path)
    else if (text.startsWith('→')) symlinkSync(Buffer.from(text.slice(1), 'latin1'), path)
    else writeFileSync(path, text)
  }
}

test('names that are not UTF-8 are packed and unpacked as they are, beside names that look alike', async (t) => {
  const odd = {
    'Mu\xf1oz.txt': 'n',
    'Mu\xe9oz.txt': 'e',
    'caf\xe9/': '',
    'caf\xe9/\xc3\xa9\xe9.txt': 'half UTF-8',
    [`${'\xfc'.repeat(251)}.txt`]: 'long',
    'link\xe9': '→Mu\xf1oz.txt',
    'trailing ': 'space',
    'two\nlines \xc3\xa9 and more': 'both',
    'back\\slash': ''
  }
  const dir = folder(t, { '.gitignore': 'ignored*\n' })
  fillBytes(dir, { ...odd, 'ignored\xe9': 'not packed' })
  const { file, leftOut } = await packDirectory(dir, { into: folder(t) })
  t.regex(leftOut.join('\n'), /^ignored\\xe9: listed in \.gitignore.*$/)
  const dest = join(folder(t), 'work')
  await unpackArchive(file, dest)
  const expected = ['.gitignore', ...Object.keys(odd).filter((name) => !/\/./.test(name))]
  t.deepEqual(namesIn(dest), expected.map((name) => name.replace('/', '')).sort())
  const read = (name: string): string =>
    readFileSync(Buffer.concat([Buffer.from(`${dest}/`), Buffer.from(name, 'latin1')]), 'utf8')
  for (const [name, text] of Object.entries(odd))
    if (!name.endsWith('/')) t.is(read(name), text.startsWith('→') ? 'n' : text, name)
})
