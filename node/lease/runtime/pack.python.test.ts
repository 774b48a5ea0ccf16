import { execFileSync } from 'node:child_process'
import { lstatSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { zstdCompressSync } from 'node:zlib'
import test, { type ExecutionContext } from 'ava'
import { unpackArchive } from '../../files/archive/unpack.ts'
import { readDeleted, summarizeLeftBehind } from '../../files/transfer/result-notes.ts'
import { programSource } from './programs.ts'

const PACKAGE = fileURLToPath(new URL('../../python', import.meta.url))

/**
 * What a requester gets if a program runs `script` in a new output folder. `work` is its working directory, in which
 * `train.py` was sent. Names are bytes in Latin-1.
 */
async function outputOf(t: ExecutionContext, script: string, maxBytes = 1e9, withoutWork = '', more: object = {}) {
  const base = mkdtempSync(join(tmpdir(), 'swarm-pack-'))
  t.teardown(() => {
    execFileSync('chmod', ['-R', 'u+rwX', base])
    rmSync(base, { recursive: true })
  })
  const prelude = `
import os, shutil, socket
base = ${JSON.stringify(base)}
scratch, out, sent, work = (os.path.join(base, name) for name in ("scratch", "output", "sent", "work"))
for folder in scratch, out, sent: os.mkdir(folder)
def write(name, text):
    os.makedirs(os.path.dirname(name) or b".", exist_ok=True)
    with open(name, "w") as file: file.write(text)
write(sent + "/train.py", "x = 1"); shutil.copytree(sent, work)
os.chdir(out)
`
  execFileSync('python3', ['-c', prelude + script])
  const [output, work, sent, layer, tmp] = ['output', 'work', 'sent', 'layer', 'tmp'].map((name) => join(base, name))
  const given = { package: PACKAGE, output, work, sent, layer, tmp, withoutWork, maxBytes, maxEntries: 1000, ...more }
  const tar = execFileSync('python3', ['-I', '-B', '-c', programSource('pack.py'), JSON.stringify(given)], {
    maxBuffer: 1e9,
    env: { LANG: 'C.UTF-8' }
  })
  const archive = join(base, 'archive')
  const dest = join(base, 'dest')
  writeFileSync(archive, zstdCompressSync(tar))
  const { leftOut } = await unpackArchive(archive, dest, { unsafe: 'leaveOut', keepsModes: true })
  t.deepEqual(leftOut, [])
  const names = readdirSync(dest, { encoding: 'buffer' }).map((name) => name.toString('latin1'))
  const read = (name: string): string =>
    readFileSync(Buffer.concat([Buffer.from(`${dest}/`), Buffer.from(name, 'latin1')]), 'utf8')
  const note = (name: string): string => (names.includes(name) ? read(name).replaceAll(base, '') : '')
  return {
    files: names.filter((name) => !name.startsWith('swarm-')).sort(),
    dest,
    read,
    timeOf: (name: string): number => lstatSync(join(dest, name)).mtimeMs,
    tarBytes: tar.length,
    leftOut: note('swarm-left-out.txt'),
    lost: note('swarm-lost.txt'),
    deleted: note('swarm-deleted.txt'),
    leftBehind: note('swarm-left-behind.txt')
  }
}

test('files come back under the bytes of their names', async (t) => {
  const names = [
    'Mu\xe9oz.txt',
    'Mu\xf1oz.txt',
    'two\nlines \xc3\xa9',
    'trailing ',
    '\xe9'.repeat(255),
    'x'.repeat(255)
  ]
  const script = names.map((name) => `write(${JSON.stringify(name)}.encode('latin1'), 'x')`).join('\n')
  const { files, leftOut, lost } = await outputOf(t, script)
  t.deepEqual(files, names.sort())
  t.is(leftOut + lost, '')
})

test('files, folders and links keep their modification times, also within a second', async (t) => {
  const script = `
write("z/old", "1"); write("a/new", "2"); write("two\\nlines", ""); os.symlink("a/new", "link"); write(work + "/model", "3")
for at, name in enumerate(["z/old", "z", "a/new", "a", "two\\nlines", "link", work + "/model"]):
    os.utime(name, (0, 1_700_000_000 + at / 8), follow_symlinks=False)`
  const { timeOf } = await outputOf(t, script)
  for (const [at, name] of ['z/old', 'z', 'a/new', 'a', 'two\nlines', 'link', 'model'].entries())
    t.is(timeOf(name), 1_700_000_000_000 + at * 125, name)
})

test('hard links stay one file, also if the first name is not UTF-8', async (t) => {
  const { read, tarBytes } = await outputOf(t, `write(b'a\\xf1', 'x' * 100000); os.link(b'a\\xf1', 'b')`)
  t.is(read('b').length, 100_000)
  t.true(tarBytes < 200_000)
})

test('a link that leads out is replaced by its content, and other links stay links', async (t) => {
  const { files, read, leftOut, lost } = await outputOf(
    t,
    `
os.makedirs(scratch + '/run/last'); write(scratch + '/ck.bin', 'weights'); write(scratch + '/run/last/a', 'a')
os.symlink('last/a', scratch + '/run/best'); os.symlink(scratch + '/run', scratch + '/run/loop')
os.symlink(out, scratch + '/run/back'); os.symlink('../ck.bin', scratch + '/run/up')
os.symlink(scratch + '/ck.bin', 'newest.bin'); os.symlink(scratch + '/run', 'run')
os.mkdir('d'); write('d/file', 'inside')
os.symlink(out + '/d/file', 'absolute'); os.symlink('d/../d/file', 'detour'); os.symlink('d/file', 'plain')
os.link('d/file', 'hard')
`
  )
  t.deepEqual(files, ['absolute', 'd', 'detour', 'hard', 'newest.bin', 'plain', 'run'])
  t.deepEqual(['newest.bin', 'run/best', 'run/up', 'run/loop/loop/last/a', 'run/back/d/file'].map(read), [
    'weights',
    'a',
    'weights',
    'a',
    'inside'
  ])
  for (const name of ['absolute', 'detour', 'plain', 'hard']) t.is(read(name), 'inside')
  t.is(leftOut + lost, '')
})

test('everything that does not come back is named', async (t) => {
  const { files, leftOut, lost } = await outputOf(
    t,
    `
os.symlink('/nothing/here', 'gone'); os.symlink('/', 'all'); os.mkfifo('pipe')
socket.socket(socket.AF_UNIX).bind('sock')
write('large.bin', 'x' * 3000000); write(b'sm\\xe5ll', 'x')
`,
    2_000_000
  )
  t.deepEqual(files, ['sm\xe5ll'])
  t.deepEqual(leftOut.trim().split('\n').sort(), [
    'all: a link to /, a folder that the program did not write',
    'gone: a link to /nothing/here, which does not exist',
    'pipe: neither a file, a folder nor a link',
    'sock: neither a file, a folder nor a link'
  ])
  t.is(lost, "large.bin: 2 MiB, and this provider's result limit is 1 MiB\n")
})

test('what the program closed to itself comes back, and so does its own file with the name of a note', async (t) => {
  const script = `
write('closed', 'c'); os.chmod('closed', 0)
os.mkdir('folder'); write('folder/file', 'f'); os.chmod('folder', 0)
write('swarm-lost.txt', 'of an earlier run')
`
  const { files, read, lost } = await outputOf(t, script)
  t.deepEqual(files, ['closed', 'folder', 'program-swarm-lost.txt'])
  t.deepEqual(['closed', 'folder/file', 'program-swarm-lost.txt'].map(read), ['c', 'f', 'of an earlier run'])
  t.is(lost, '')
})

test('what a program makes in its working directory comes back under its own name, beside its output', async (t) => {
  const { files, read, leftOut, lost, leftBehind } = await outputOf(
    t,
    `
write("model.pt", "of the output"); write("out/a", "a")
os.chdir(work)
write("model.pt", "of the folder"); write("out/b", "b"); write("lightning_logs/version_0/metrics.csv", "1")
write("__pycache__/x.pyc", "x"); write("work/own", "o"); write("swarm-lost.txt", "of an earlier run")
os.symlink("model.pt", "best"); os.symlink("/nothing/here", "gone"); write(scratch + "/ck", "weights"); os.symlink(scratch + "/ck", "last")
`
  )
  const names = ['best', 'last', 'lightning_logs', 'model.pt', 'out', 'program-swarm-lost.txt', 'work', 'work2']
  t.deepEqual(files, names)
  t.deepEqual(['model.pt', 'work2/model.pt', 'out/a', 'out/b', 'work/own', 'last'].map(read), [
    'of the output',
    'of the folder',
    'a',
    'b',
    'o',
    'weights'
  ])
  t.is(leftOut + lost, '')
  t.is(leftBehind, 'gone: a link to /nothing/here, which does not exist\n')
})

test("a link in the working directory reads its own target, also if the output has the target's name or the link's", async (t) => {
  const { read } = await outputOf(
    t,
    `
for name in "model.pt", "run/loss", "last": write(name, "of the output")
os.symlink("run", "epoch")
os.chdir(work)
for name in "model.pt", "run/loss", "ck": write(name, name)
os.symlink("model.pt", "best"); os.symlink("run", "latest"); os.symlink("ck", "last"); os.symlink("last", "chain")
write("e2/loss", "e2"); os.symlink("e2", "epoch"); os.symlink("epoch/loss", "through")
`
  )
  t.deepEqual(['best', 'latest/loss', 'work/last', 'chain'].map(read), ['model.pt', 'run/loss', 'ck', 'ck'])
  t.is(read('through'), 'e2')
})

test('a program that writes only to its output gets no more than that', async (t) => {
  const script = `write("a", "a"); os.chdir(work); write("__pycache__/x", "x"); os.remove("train.py")`
  t.like(await outputOf(t, script), { files: ['a'], leftOut: '', lost: '', leftBehind: '', deleted: 'train.py\n' })
  const model = `${script}; write("model.pt", "m")`
  t.like(await outputOf(t, model, 1e9, 'the disk is full'), {
    files: ['a'],
    lost: '/work: the disk is full\n'
  })
})

test('every uploaded entry that the program deleted is listed under its exact name', async (t) => {
  const awkward = [
    'two\nlines',
    'back\\n',
    'back\\x41',
    'tab\t\x01',
    'caf\xe9',
    Array(4).fill('x'.repeat(250)).join('/')
  ]
  const script = `
names = [*${JSON.stringify(awkward)}, "Mu\\udcf1oz", "replaced/a", *(f"many/{n}" for n in range(1500))]
for name in names: write(f"{sent}/{name}", "")
write(work + "/replaced", "a file now")`
  const { dest } = await outputOf(t, script)
  const parents = [1, 2, 3].map((depth) => Array(depth).fill('x'.repeat(250)).join('/'))
  const many = Array.from({ length: 1500 }, (_, n) => `many/${n}`)
  const expected = [...awkward, ...parents, 'Mu\udcf1oz', 'replaced', 'replaced/a', 'many', ...many]
  t.deepEqual((await readDeleted(dest)).sort(), expected.sort())
  t.notRegex(await summarizeLeftBehind(dest), /many\//)
})

test('a file that the program only touched returns with its new time', async (t) => {
  const { files, timeOf } = await outputOf(t, 'os.utime(work + "/train.py", (0, 1_700_000_000.5))')
  t.deepEqual([files, timeOf('train.py')], [['train.py'], 1_700_000_000_500])
})

test('where room is short, a download gives way to the model', async (t) => {
  const { files, read, lost, leftOut, leftBehind } = await outputOf(
    t,
    `
write("log", "x" * 100000); os.chdir(work)
for n in range(4):
    write(f"data/part-{n}", "d" * 500000); os.utime(f"data/part-{n}", (n, n))
write("out/model.pt", "m" * 900000)
`,
    2_000_000
  )
  t.deepEqual(files, ['data', 'log', 'out'])
  t.is(read('data/part-3').length, 500_000, 'the newest files of the folder come first')
  t.is(leftBehind + leftOut, '')
  t.regex(lost, /^data: 3 of 4 files, 1 MiB; the first: .*this provider's result limit is 1 MiB\n$/)
})

test('a hole takes no room in a result', async (t) => {
  const { read, tarBytes, lost } = await outputOf(
    t,
    `
with open("sparse", "wb") as file:
    file.write(b"begin"); file.seek(6000000); file.write(b"end"); file.truncate(9000000)
with open("hole", "wb") as file: file.truncate(3000000)
`,
    2_000_000
  )
  t.is(lost, '')
  t.true(tarBytes > 12_000_000, 'the archive has plain zeros')
  const sparse = read('sparse')
  t.deepEqual([sparse.length, sparse.slice(0, 5), sparse.slice(6_000_000, 6_000_003)], [9_000_000, 'begin', 'end'])
  t.is(sparse.replaceAll('\0', ''), 'beginend')
  t.is(read('hole').length, 3_000_000)
})

test("headers are those of Python's tarfile, on both sides of each field's limit", (t) => {
  const script = `
import itertools, tarfile
from _swarm_files.tar_header import header_of
names, numbers = ("a", "a b/c", "x" * 100, "x" * 101, "\\xe9"), (0, 1700000000, 8**11 - 1, 8**11)
for name, size, mtime, mode in itertools.product(names, numbers, numbers, (0, 0o755)):
    entry = tarfile.TarInfo(name)
    entry.size, entry.mtime, entry.mode, entry.pax_headers = size, mtime, mode, {"mtime": f"{mtime}.000000001"}
    if header_of(entry) != entry.tobuf(tarfile.PAX_FORMAT): print(ascii(name), size, mtime, mode)
`
  t.is(execFileSync('python3', ['-B', '-c', script], { cwd: PACKAGE, encoding: 'utf8' }), '')
})

test('~/ray_results takes neither the name nor the room of another result', async (t) => {
  const script = `
write(base + "/ray_results/run/large", "a" * 60_000)
write(base + "/ray_results/run/state", "from home")
write(work + "/ray_results/run/state", "from the project")
write(work + "/model", "b" * 70_000)
`
  const { read, leftBehind, lost } = await outputOf(t, script, 100_000)
  t.is(read('model').length, 70_000)
  t.is(read('ray_results/run/state'), 'from the project')
  t.is(read('ray_results2/run/state'), 'from home')
  t.regex(lost, /^ray_results2\/run\/large: /)
  t.is(leftBehind, '')
})

test('~/ray_results can stay on the provider, without a note', async (t) => {
  const script = 'write(base + "/ray_results/run/state", "a"); write(work + "/model", "b")'
  const { files, leftBehind } = await outputOf(t, script, 1e9, '', { leavesRayResults: true })
  t.deepEqual([files, leftBehind], [['model'], ''])
})
