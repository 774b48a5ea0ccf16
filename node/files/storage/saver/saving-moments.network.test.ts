/** A backup has all files as they were at one moment, on all members. */
import ava from 'ava'
import { run } from './_saver.ts'

/** One at a time: members that meet must not wait for a core. */
const test = ava.serial

/** Prints the files that the next attempt gets. */
const RESTORED = `
two = Member("two", attempt=2, uploads=["in/0", "in/1"])
found = (os.path.relpath(f"{folder}/{name}", two.places["work"]) for folder, _, names in os.walk(two.places["work"]) for name in names)
print(*sorted(name if name.startswith("in/") else f"{name}={two.read(name)}" for name in found))
`

const PROGRAMS: Record<string, [program: string, restored: string]> = {
  'an open file of results, with the progress that was saved after it': [
    'rows = one.open("rows.csv"); one.write("progress.json")',
    'in/0 in/1 progress.json=x rows.csv=half'
  ],
  'an open file that is appended to': ['rows = one.open("rows.jsonl", "a")', 'in/0 in/1 rows.jsonl=half'],
  'an open file of results, without the inputs that were consumed': [
    'rows = one.open("rows.csv"); os.remove(one.places["work"] + "/in/0")',
    'in/1 rows.csv=half'
  ],
  'only the finished outputs of four writers': [
    'files = [one.open(f"out/{n}.txt") for n in range(4)]; files[2].close(); one.write("run.log")',
    'in/0 in/1 out/2.txt=half run.log=x'
  ],
  'no half-written output because another one was finished during a scan': [
    `from _swarm_saving import saver
files = [one.open(f"out/{n}.txt") for n in range(3)]; find_writers = saver.find_writers
def finish_first(*args):
    files[1].write("+rest"); files[1].close(); saver.find_writers = find_writers
    return find_writers(*args)
saver.find_writers = finish_first`,
    'in/0 in/1 out/1.txt=half+rest'
  ],
  'no half-written output because of what the program prints, or of the other files of a finished one': [
    `one.write("out/0.wav"); last = one.open("out/1.wav"); one.write("out/0.json")
os.dup2(os.open(one.places["work"] + "/printed", os.O_WRONLY | os.O_CREAT | os.O_APPEND), 2)`,
    'in/0 in/1 out/0.json=x out/0.wav=x printed='
  ],
  'an open shard, with the log that lists its rows as done': [
    'one.write("part-0.jsonl"); rows = one.open("part-1.jsonl"); one.write("done.log")',
    'done.log=x in/0 in/1 part-0.jsonl=x part-1.jsonl=half'
  ],
  'a checkpoint, although a long export has begun right after it': [
    'one.write("model.pt"); export = one.open("emb/all.h5"); one.rest(); one.after(60)',
    'in/0 in/1 model.pt=x'
  ],
  'the finished tensors of writers that always have one open': [
    'one.write("out/0.pt"); last = one.open("out/1.pt"); one.write("progress.json"); one.rest(); one.after(60)',
    'in/0 in/1 out/0.pt=x progress.json=x'
  ],
  'no incomplete checkpoint because a failed upload took long': [
    `one.write("notes"); one.after(1); put = storage.put
def fail(*_): raise storage.StorageError
storage.put = fail; one.after(1); storage.put = put
one.write("checkpoint-2/optimizer.pt"); one.after(70)`,
    'in/0 in/1'
  ],
  'no first output that is half written, although the settings were saved before': [
    'one.write("config.json"); first = one.open("out/cat.txt")',
    'config.json=x in/0 in/1'
  ],
  'no progress without its results, if it is unknown which is which': [
    'rows = one.open("rows.txt"); one.write("done.txt")',
    'in/0 in/1'
  ],
  'the outputs of the last whole checkpoint, while the next is written': [
    'one.write("out/0"); one.write("model.pt"); one.rest(); model = one.open("model.pt"); one.write("out/1")',
    'in/0 in/1 model.pt=x out/0=x'
  ],
  'what was written to mapped memory': [
    `import mmap
array = one.open("array", "w+"); memory = mmap.mmap(array.fileno(), 0)
for text in b"1111", b"2222": memory[:] = text; one.write("progress.json"); one.rest()`,
    'array=2222 in/0 in/1 progress.json=x'
  ],
  'no output that a failing program has closed half written': [
    'one.write("out/0.txt"); last = one.open("out/1.txt"); one.rest(); last.close(); one.moments.phase = Phase.FAILED',
    'in/0 in/1 out/0.txt=x'
  ]
}

for (const [title, [program, restored]] of Object.entries(PROGRAMS))
  test(`a restart gets ${title}`, async (t) => {
    const lines = await run(t, `one = Member("one", uploads=["in/0", "in/1"])\n${program}\none.rest()\n${RESTORED}`)
    t.deepEqual(lines, [restored])
  })

test('the log names what holds up the backup', async (t) => {
  const program = `
one = Member("one")
model = one.open("model.pt")
one.rest()
one.after(100)
print(*one.problems)`
  t.deepEqual(await run(t, program), [
    'the newest files are not saved for another attempt: model.pt is open for writing'
  ])
})

/** Appends to two files in turn, without any rest. */
const RESTLESS = JSON.stringify(`
import os
files = [os.open(name, os.O_WRONLY | os.O_CREAT | os.O_APPEND) for name in "ab"]
print(flush=True)
for _ in range(10**6):
    for file in files: os.write(file, b"x"); sum(range(5000))
`)

test('files that never rest are saved at one moment, and their writer goes on', async (t) => {
  const program = `
one = Member("one")
one.start(${RESTLESS})
seen = {}
for _ in range(1000):
    one.look(time.monotonic(), is_urgent=True)
    if one.saved: seen[one.saved["work/a"]["size"]] = one.saved["work/b"]["size"]
    if len(seen) == 5: break
print(len(seen), all(a - b in (0, 1) for a, b in seen.items()))`
  t.deepEqual(await run(t, program, 1e8), ['5 True'])
})

test('a pause ends when its saver is killed, touches nobody else, and is not repeated soon', async (t) => {
  const program = `
from _swarm_saving.pause import Pauses
def state(pid): return open(f"/proc/{pid}/stat").read().split()[2]
def until(pid, wanted):
    return any(state(pid) == wanted or time.sleep(0.01) for _ in range(3000))
pauses = Pauses()
with pauses.pause(): time.sleep(0.3)
print(pauses.is_allowed())
other = subprocess.Popen(["sleep", "60"])
script = """
import subprocess
from _swarm_saving.pause import Pauses
program = subprocess.Popen(["sleep", "60"], start_new_session=True)
with Pauses().pause(): print(program.pid, flush=True); input()
"""
saver = subprocess.Popen([sys.executable, "-S", "-c", script], stdin=subprocess.PIPE, stdout=subprocess.PIPE)
pid = int(saver.stdout.readline())
print(until(pid, "T"), state(other.pid) == "T")
saver.kill()
print(until(pid, "S"))
os.kill(pid, 9)
other.kill()`
  t.deepEqual(await run(t, program), ['False', 'True False', 'True'])
})

test("one rank's open results are saved with another's progress, and each gets its own file back", async (t) => {
  const program = `
first = gang()
files = [each.open("rows.csv", text=f"of {each.member}") for each in first]
first[0].write("progress.json")
together(first)
print(*(each.read("rows.csv") + each.read("progress.json") for each in gang(2)))
alone = Member("alone", attempt=2)
print(alone.read("rows.csv"), alone.read("../output/earlier-ranks/1-1/work/rows.csv"))`
  t.deepEqual(await run(t, program), ['of 0x of 1x', 'of 0 of 1'])
})

test('a backup waits for the shards of all members, and counts only once all have stored theirs', async (t) => {
  const program = `
lead, other = first = gang()
def newest(): return max(Member("next", attempt=2).names())
for each in first: each.write(f"checkpoint-1/{each.member}.pt", mtime=1)
together(first)
lead.write("checkpoint-2/0.pt", mtime=2)
together(first)
print(newest())
other.write("checkpoint-2/1.pt", mtime=2)
def die(listed):
    other.barrier.leave()
    raise OSError
other.backup.offer = die
together(first)
print(newest())`
  t.deepEqual(await run(t, program), ['work/checkpoint-1/1.pt', 'work/checkpoint-1/1.pt'])
})

test('a restored file that one member has changed or deleted does not come back from another', async (t) => {
  const program = `
first = gang()
for name in "changed", "deleted", "kept": first[0].write(name, "old")
together(first)
lead, other = second = gang(2)
other.write("changed", "older")
os.remove(other.places["work"] + "/deleted")
together(second)
print(*sorted(other.note()["replaced"]), other.note()["appended"])
lead, _ = gang(3)
print(*lead.names(), lead.read("changed"))`
  t.deepEqual(await run(t, program), [
    "1-0:work/changed 1-0:work/deleted ['1-0:work/changed']",
    'work/changed work/kept older'
  ])
})

test("a lost worker's files outlast a later restart, and so does the knowledge that it was adding more", async (t) => {
  const program = `
lead, worker = first = gang(is_per_node=False)
worker.write("out/1.txt")
for each in first: each.write("data/set.tar")
together(first)
lose(worker)
lead.write("out/3.txt")
lead.rest()
two = Member("two", attempt=2)
print(*two.names(), *(each["directory"] for each in two.note()["missing"]))
shutil.rmtree(two.places["work"] + "/out")
two.rest()
print(two.note())`
  t.deepEqual(await run(t, program), ['work/data/set.tar work/out/1.txt work/out/3.txt work/out', '{}'])
})

for (const [written, restored] of Object.entries({ 'rank1.log': 'last', 'rows.csv': 'first' }))
  test(`after a member with ${written} has left, a restart gets the lead's ${restored} checkpoint`, async (t) => {
    const program = `
lead, other = first = gang()
lead.write("model.pt", "first")
other.write("${written}")
together(first)
other.barrier.leave()
lead.write("model.pt", "last")
lead.rest()
print(Member("two", attempt=2).read("model.pt"))`
    t.deepEqual(await run(t, program), [restored])
  })

test("a worker's copy of a restored checkpoint does not keep it in the storage", async (t) => {
  const program = `
for attempt in 1, 2:
    members = gang(attempt)
    members[0].write("model.pt", str(attempt))
    together(members)
    together(members)
print([key for key in index.sizes_below("files") if key.startswith("files/1-")], gang(3)[1].read("model.pt"))`
  t.deepEqual(await run(t, program), ['[] 2'])
})
