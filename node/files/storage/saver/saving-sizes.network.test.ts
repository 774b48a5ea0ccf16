/** Backups of large files and of many, and of more than fits. */
import { readdirSync, readFileSync, statSync } from 'node:fs'
import { join } from 'node:path'
import test from 'ava'
import { scratch } from '../../data/_sets.ts'
import { JOB, openGang } from '../_gang.ts'
import { run, runOn } from './_saver.ts'
import { unpackBackup } from '../backup-result.ts'

for (const kib of [100, 17 * 1024])
  test(`a file of ${kib} KiB that grows by a line costs a line, and one that is renamed nothing`, async (t) => {
    const program = `
one = Member("one")
rows = one.open("rows.jsonl", "a", "x" * (${kib} << 10))
one.rest()
def cost(change):
    before = one.backup.uploads.sent_bytes
    change()
    one.after(1)
    return one.backup.uploads.sent_bytes - before
costs = [cost(lambda: print(f"{n:09}", file=rows, flush=True)) for n in range(40)]
print(costs[0], max(costs) <= 400, len(one.saved["work/rows.jsonl"]["parts"]) <= 32)
print(cost(lambda: os.rename(rows.name, rows.name + "2")))
print(Member("two", attempt=2).read("rows.jsonl2") == one.read("rows.jsonl2"))`
    t.deepEqual(await run(t, program, 1e8), ['10 True True', '0', 'True'])
  })

test('a large file that is rewritten during each upload is saved from a copy', async (t) => {
  const program = `
one = Member("one")
one.moments.phase = Phase.EXITED
letters = iter("abcdefgh")
def rewrite(): one.write("model", next(letters) * (17 << 20))
rewrite()
put = storage.put
storage.put = lambda *args: (rewrite(), put(*args))
one.after(1)
print(one.names())
one.after(1)
print(*set(Member("two", attempt=2).read("model")))`
  t.deepEqual(await run(t, program, 1e8), ['[]', 'b'])
})

test('50,000 small outputs are saved with the checkpoint', async (t) => {
  const [member] = await openGang(t, ['a'], { maxBytes: 1e8 })
  const count = 50_000
  const program = `
one = Member("one")
for n in range(${count}): one.write(f"out/{n}", str(n))
one.write("model.pt")
one.moments.phase = Phase.EXITED
one.after(1)
two = Member("two", attempt=2)
print(sum(two.read(f"out/{n}") == str(n) for n in range(${count})), two.read("model.pt") == one.read("model.pt"))
shutil.rmtree(one.root)
shutil.rmtree(two.root)`
  t.deepEqual(await runOn(t, member!, program), [`${count} True`])
})

test('files in packs and in parts become the result of a job that cannot restart', async (t) => {
  const [member] = await openGang(t, ['a'], { maxBytes: 1e8 })
  const program = `
from _swarm_saving import room
room._FEW_OBJECTS = 0
one = Member("one")
for name in "", "a", "bb": one.write(f"out/{name}.txt", name)
rows = one.open("rows", "a", "x" * (17 << 20))
one.rest()
print("end", file=rows, flush=True)
one.rest()`
  await runOn(t, member!, program)
  const parent = await scratch(t)
  await member!.disk.withStore(JOB, async (store) => await unpackBackup(store, { peer: 'p', name: 'p' }, parent, 1e8))
  const read = (path: string): string => readFileSync(join(parent, 'p', path), 'utf8')
  t.deepEqual(
    readdirSync(join(parent, 'p/out')).map((name) => read(`out/${name}`)),
    ['', 'a', 'bb']
  )
  t.true(read('rows') === `${'x'.repeat(17 << 20)}end\n`)
})

const MIB = 1 << 20
/** The size of a file, and where it has data. */
const SPARSE: Record<string, [number, number[]]> = {
  'between holes': [300 * MIB, [5 * MIB - 2, 5 * MIB + 9000, 200 * MIB]],
  'at both ends': [40 * MIB, [0, 40 * MIB - 4]],
  nowhere: [40 * MIB, []]
}

for (const [title, [size, offsets]] of Object.entries(SPARSE))
  test(`the holes of a mapped file with data ${title} take no room in a backup, a restart or a result`, async (t) => {
    const maxBytes = 39 * MIB
    const [member] = await openGang(t, ['a'], { maxBytes })
    const program = `
import filecmp, mmap
one = Member("one", max_bytes=${maxBytes}, every_s=60)
with one.open("data.mdb", "w+", "") as file:
    file.truncate(${size})
    memory = mmap.mmap(file.fileno(), 0)
def write(text):
    for at in ${JSON.stringify(offsets)}: memory[at : at + 4] = text
write(b"kept")
put = storage.put
# After a write-back, the next write changes the file's time, and a second backup would rightly have it.
storage.put = lambda *args: (memory.flush(), write(b"late"), put(*args))
for _ in range(3):
    if not one.saved: one.after(2.5)
write(b"kept")
restored = Member("two", attempt=2).places["work"] + "/data.mdb"
print(filecmp.cmp(file.name, restored, shallow=False), os.stat(restored).st_blocks * 512 < 20 << 20)`
    t.deepEqual(await runOn(t, member!, program), ['True True'])
    const parent = await scratch(t)
    const provider = { peer: 'p', name: 'p' }
    const unpack = async (limit: number) =>
      await member!.disk.withStore(JOB, async (store) => await unpackBackup(store, provider, parent, limit))
    t.like(await unpack(size / 10), { missing: true })
    const file = join((await unpack(maxBytes))!.folder, 'data.mdb')
    const expected = Buffer.alloc(size)
    for (const at of offsets) expected.write('kept', at)
    t.true(readFileSync(file).equals(expected))
    t.true(statSync(file).blocks * 512 < MIB)
  })

test('sparse files differ by the offsets of their data, and one that is mostly data is saved as a whole', async (t) => {
  const [member] = await openGang(t, ['a'], { maxBytes: 39 * MIB })
  const program = `
one = Member("one", max_bytes=${39 * MIB})
for name, at, count in (("early", 4 << 20, 4096), ("late", 8 << 20, 4096), ("dense", 2 << 20, 18 << 20)):
    with one.open(name, "w", "") as file:
        file.truncate(20 << 20)
        os.pwrite(file.fileno(), b"x" * count, at)
one.rest()
early, late, dense = (one.saved[f"work/{name}"] for name in ("early", "late", "dense"))
print(early["crc"] != late["crc"], "pieces" in early, "pieces" in dense)`
  t.deepEqual(await runOn(t, member!, program), ['True True False'])
})

for (const name of ['model.pt', 'vectors.dat', 'data/set.tar'])
  test(`the last backup stays whole while the next ${name} does not fit`, async (t) => {
    const program = `
one = Member("one", max_bytes=1000)
for step, size in ("1", 600), ("2", 600), ("3", 300):
    one.write("${name}", step * size)
    one.write("position", step)
    one.rest()
    two = Member("two", attempt=2)
    print(two.read("${name}")[0], two.read("position"))
print(one.problems[-1].split(": ")[1])`
    t.deepEqual(await run(t, program), ['1 1', '1 1', '3 3', `${name} does not fit, so the last backup stays`])
  })

test('older checkpoints do not give up their room', async (t) => {
  const program = `
one = Member("one", max_bytes=1000)
for step in 1, 2, 3:
    one.write(f"checkpoint-{step}/model.pt", "x" * 400, step)
    one.rest()
print(*Member("two", attempt=2).names(), "does not fit" in one.problems[-1])`
  t.deepEqual(await run(t, program), ['work/checkpoint-1/model.pt work/checkpoint-2/model.pt True'])
})

test('many small files share an object', async (t) => {
  const program = `
one = Member("one")
for n in range(201): one.write(f"out/{n}")
one.rest()
print(len(one.backup.listed.keys()))`
  t.deepEqual(await run(t, program), ['1'])
})

test('many growing files are restored whole from parts in shared objects', async (t) => {
  const program = `
one = Member("one")
files = [one.open(f"out/{n}.csv", "a", "x" * 70_000) for n in range(201)]
one.rest()
before = one.backup.uploads.sent_bytes
for line in range(3):
    for n, file in enumerate(files): print(f"{n:04},{line:04}", file=file, flush=True)
    one.after(1)
print(one.backup.uploads.sent_bytes - before)
two = Member("two", attempt=2)
print(sum(two.read(f"out/{n}.csv") == one.read(f"out/{n}.csv") for n in range(201)))`
  t.deepEqual(await run(t, program, 1e8), [String(201 * 3 * 10), '201'])
})
