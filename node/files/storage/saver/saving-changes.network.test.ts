/** Changes that a file's size, its times or samples of it do not show. */
import { mkdtempDisposable } from 'node:fs/promises'
import test from 'ava'
import { run } from './_saver.ts'

for (const [how, addRow] of Object.entries({
  'stays open': 'log.write("row"); log.flush()',
  'is closed between its rows': 'log.close(); one.open("store", "a", "row").close()'
}))
  test(`a large file that ${how}, and that grows and changes during a backup, is saved as it was at one moment`, async (t) => {
    const program = `
SIZE = 17 << 20
one = Member("one")
log = one.open("store", "a", "." * SIZE)
def add_row():
    ${addRow}
    with open(log.name, "r+") as file:
        file.seek(100_000 + (os.path.getsize(log.name) - SIZE) // 3)
        file.write("x")
add_row()
put = storage.put
storage.put = lambda *args: (add_row(), put(*args))
for _ in range(8):
    if not one.saved: one.after(61)
text = Member("two", attempt=2).read("store")
print(text.count("x") - text.count("row"), "row" in text)`
    t.deepEqual(await run(t, program, 1e9), ['0 True'])
  })

test('large files that only grow are saved while they do, without a copy', async (t) => {
  const program = `
from _swarm_saving.snapshot import Snapshot
Snapshot._copy = None
one = Member("one")
for name in "abcd": one.write(name, "." * (17 << 20))
put = storage.put
storage.put = lambda *args: ([one.open(name, "a", "row").close() for name in "abcd"], put(*args))
one.rest(); one.rest()
print(*one.names())`
  t.deepEqual(await run(t, program, 1e9), ['work/a work/b work/c work/d'])
})

const onLinux = process.platform === 'linux' ? test : test.skip

onLinux(
  '[needs Linux] a write through a mapping that has ended is saved, although tmpfs keeps the times',
  async (t) => {
    await using memory = await mkdtempDisposable('/dev/shm/swarm-saving-')
    const program = `
import mmap
os.environ["ROOT"] = ${JSON.stringify(memory.path)}
one = Member("one")
one.write("scores", "000"); one.rest()
for row in range(3):
    with open(one.places["work"] + "/scores", "r+b") as file, mmap.mmap(file.fileno(), 0) as scores: scores[row] += 1
    one.rest()
    print(Member("two", attempt=2).read("scores"))`
    t.deepEqual(await run(t, program), ['100', '110', '111'])
  }
)

test('a mapped file that is too large to copy counts as torn, unless it is as in the last backup', async (t) => {
  const program = `
import mmap
from _swarm_saving import snapshot
snapshot._MAX_MAPPED_BYTES = snapshot.SMALL_BYTES = 1
one = Member("one")
with one.open("array", "w+", "0000") as file: memory = mmap.mmap(file.fileno(), 0)
def missing():
    for _ in range(4):
        crc = one.saved.get("work/array", {}).get("crc")
        one.after(61)
        if crc != one.saved.get("work/array", {}).get("crc"): break
    two = Member("two", attempt=2)
    two.write("array", "written again")
    return [each["path"] for each in two.note().get("missing", [])]
print(missing(), missing())`
  t.deepEqual(await run(t, program), ["['work/array'] []"])
})

test('progress that is kept in modes, or in empty directories of the home, is saved', async (t) => {
  const program = `
def member(name, attempt):
    root = os.path.join(os.environ["ROOT"], name)
    places = {"returns_outside": True, "home": f"{root}/home", "tmp": f"{root}/tmp"}
    return Member(name, attempt, uploads=["in/0", "in/1", "shard/0", "../home/.cache/a"], places=places)
one = member("one", 1)
for change in "chmod 400 work/in/0", "chmod 700 work/shard", "mkdir -p home/done/0":
    subprocess.run(change, shell=True, cwd=one.root, check=True)
    one.wait()
    two = member("two", 2)
    modes = [os.stat(f"{two.root}/work/{path}").st_mode & 0o77 for path in ("in/0", "shard")]
    print(*[mode == 0 for mode in modes], os.path.isdir(f"{two.root}/home/done/0"))
print(len(one.saved))`
  t.deepEqual(await run(t, program), ['True False False', 'True True False', 'True True True', '0'])
})
