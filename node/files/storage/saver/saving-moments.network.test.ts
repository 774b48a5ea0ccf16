/** A backup has all files as they were at one moment, on all members. */
import ava from 'ava'
import { run } from './_saver.ts'

/** One at a time: members that meet must not wait for a core. */
const test = ava.serial

/** Prints the files that the next attempt gets, and marks those that may be torn. */
const RESTORED = `
two = Member("two", attempt=3, uploads=["in/0", "in/1"])
found = (os.path.relpath(f"{folder}/{name}", two.places["work"]) for folder, _, names in os.walk(two.places["work"]) for name in names)
torn = {version.partition("/")[2]: f"({kind})" for version, kind in two.note().get("torn", {}).items()}
print(*sorted(name if name.startswith("in/") else f"{name}={two.read(name).strip()}{torn.get(name, '')}" for name in found))
`

const PROGRAMS: Record<string, [program: string, restored: string]> = {
  'an open file of results, with the progress that was saved after it': [
    'rows = one.open("rows.csv"); one.write("progress.json"); one.wait()',
    'in/0 in/1 progress.json=x rows.csv=half(torn)'
  ],
  'an open file that is appended to': ['rows = one.open("rows.jsonl", "a", "1\\n")', 'in/0 in/1 rows.jsonl=1(lines)'],
  'a file as whole once it is closed': [
    'rows = one.open("rows", "a"); one.rest(); rows.close()',
    'in/0 in/1 rows=half'
  ],
  'a torn file as such after a further restart': [
    'rows = one.open("rows", "a"); one.rest(); one = Member("next", 2, uploads=["in/0", "in/1"]); one.write("more")',
    'in/0 in/1 more=x rows=half(torn)'
  ],
  'an open file of results, without the inputs that were consumed': [
    'rows = one.open("rows.csv", text="0\\n"); os.remove(one.places["work"] + "/in/0")',
    'in/1 rows.csv=0(lines)'
  ],
  'an open shard, with the markers of its rows, whatever their names': [
    'one.write("out/shard-0.csv"); rows = one.open("out/shard-1.csv", text="1\\n"); one.write("out/1.csv")',
    'in/0 in/1 out/1.csv=x out/shard-0.csv=x out/shard-1.csv=1(lines)'
  ],
  'an open shard, with an empty directory that marks its row': [
    'rows = one.open("rows", text="1\\n"); time.sleep(0.02); os.mkdir(one.places["work"] + "/1")',
    'in/0 in/1 rows=1(lines)'
  ],
  'an open shard, with the log that lists its rows as done': [
    'one.write("part-0.jsonl"); rows = one.open("part-1.jsonl", text="1\\n"); one.write("done.log")',
    'done.log=x in/0 in/1 part-0.jsonl=x part-1.jsonl=1(lines)'
  ],
  'the only file of a program that keeps it open': [
    'rows = one.open("rows.csv", text="1\\n"); one.wait()',
    'in/0 in/1 rows.csv=1(lines)'
  ],
  'no outputs that were begun after the last other change': [
    'one.write("out/0.txt"); files = [one.open(f"out/{n}.txt") for n in (1, 2)]',
    'in/0 in/1 out/0.txt=x'
  ],
  'no output that was begun just as the one before was finished': [
    'last = one.open("out/0.txt"); time.sleep(0.02); last.write("+rest"); last.close(); last = open(last.name + "1", "w")',
    'in/0 in/1 out/0.txt=half+rest'
  ],
  'an earlier moment instead of a torn output': [
    'one.write("out/0.wav"); one.rest(); last = one.open("out/1.wav"); one.write("out/2.wav")',
    'in/0 in/1 out/0.wav=x'
  ],
  'the torn outputs of writers that always have one open': [
    'files = [one.open(f"out/{n}.txt") for n in range(3)]; files[1].close(); one.wait()',
    'in/0 in/1 out/0.txt=half(torn) out/1.txt=half'
  ],
  'a lock and error messages as whole': [
    `import fcntl
lock = one.open("mutex", text=""); fcntl.flock(lock, fcntl.LOCK_EX); errors = one.open("errors"); os.dup2(errors.fileno(), 2)`,
    'errors=half in/0 in/1 mutex='
  ],
  'a checkpoint, although a long export has begun right after it': [
    'one.write("model.pt"); export = one.open("emb/all.h5"); one.wait()',
    'in/0 in/1 model.pt=x'
  ],
  'no incomplete checkpoint because a failed upload took long': [
    `one.write("notes"); put = storage.put
def fail(*_): raise storage.StorageError
storage.put = fail; one.after(1); one.after(1); storage.put = put
one.write("checkpoint-2/optimizer.pt"); one.after(70)`,
    'in/0 in/1'
  ],
  'no first output that is half written, although the settings were saved before': [
    'one.write("config.json"); first = one.open("out/cat.txt")',
    'config.json=x in/0 in/1'
  ],
  'the outputs of the last whole checkpoint, while the next is written': [
    'one.write("out/0"); one.write("model.pt"); one.rest(); model = one.open("model.pt"); one.write("out/1")',
    'in/0 in/1 model.pt=x out/0=x'
  ],
  'what was written to mapped memory without a descriptor': [
    `import ctypes as c
libc = c.CDLL(None); libc.mmap.restype = c.c_void_p
with one.open("array", "w+") as array: memory = libc.mmap(None, c.c_size_t(4), 3, 1, array.fileno(), c.c_long(0))
for text in b"1111", b"2222": c.memmove(memory, text, 4); one.write("progress.json"); one.rest()`,
    'array=2222(torn) in/0 in/1 progress.json=x'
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
one.write("progress")
one.rest()
one.after(100)
print(*one.problems)`
  t.deepEqual(await run(t, program), [
    'the newest files are not saved for another attempt: model.pt is open for writing'
  ])
})

/** Writes to two files in turn, without any rest. Without O_APPEND, nothing shows that they only grow. */
const RESTLESS = JSON.stringify(`
import os
files = [os.open(name, os.O_WRONLY | os.O_CREAT) for name in ("a.log", "b.log")]
print(flush=True)
for _ in range(10**6):
    for file in files: os.write(file, b"x"); sum(range(5000))
`)

test('the log says soon that files which never rest have no default backup', async (t) => {
  const program = `
from _swarm_saving import moment
# When the short wait for a calm moment begins depends on the real time between a write and its scan.
moment._CALM_S = 0
one = Member("one", every_s=60)
scan, count = one._places.scan, iter(range(10**6))
one._places.scan = lambda: (one.write("state", "x" * next(count)), scan())[1]
for _ in range(8): one.after(2.5)
print(one.names(), *one.problems)`
  const [line = ''] = await run(t, program)
  t.regex(line, /^\[\] the job's files have no backup yet: they keep changing; with --min-nodes/)
})

test('files that never rest are saved at one moment, and their writer goes on', async (t) => {
  const program = `
one = Member("one")
one.start(${RESTLESS})
seen = {}
for _ in range(1000):
    one.look(time.monotonic(), is_urgent=True)
    if one.saved: seen[one.saved["work/a.log"]["size"]] = one.saved["work/b.log"]["size"]
    if len(seen) == 5: break
print(len(seen), all(a - b in (0, 1) for a, b in seen.items()))`
  t.deepEqual(await run(t, program, 1e8), ['5 True'])
})

test('a default backup has files that grow without a break, with the lengths of one instant', async (t) => {
  const program = `
one = Member("one", every_s=0.001)
one.write("model.pt")
one.start("""
import os, time
files = [os.open(name, os.O_WRONLY | os.O_CREAT | os.O_APPEND) for name in "abc"]
print(flush=True)
for _ in range(10**6):
    for file in files: os.write(file, b"x"); time.sleep(0.002)
""")
seen = set()
for _ in range(200):
    one.look(time.monotonic(), is_urgent=True)
    if "work/c" in one.saved: seen.add(tuple(one.saved[f"work/{name}"]["size"] for name in "abc"))
    if len(seen) == 20: break
print(len(seen), all(c + 1 >= a >= b >= c for a, b, c in seen), "work/model.pt" in one.saved)`
  t.deepEqual(await run(t, program, 1e8), ['20 True True'])
})

test('a file that is open for appending, and written anew within a moment, is not cut to its old length', async (t) => {
  const program = `
from _swarm_saving.snapshot import Snapshot
one = Member("one", every_s=0.001)
file = one.open("state.json", "a+", '{"step": 9}\\n')
hold = Snapshot.hold
def rewrite_and_hold(*arguments):
    Snapshot.hold = hold
    file.truncate(0)
    print('{"step": 10}', file=file, flush=True)
    hold(*arguments)
Snapshot.hold = rewrite_and_hold
one.after(1)
print(one.obstacle)
one.rest()
print(one.saved["work/state.json"]["size"])`
  t.deepEqual(await run(t, program), ['state.json changes before it can be copied', '13'])
})

test('an empty file is not taken for open on NFS, which refuses every lease', async (t) => {
  const program = `
import fcntl, struct
from _swarm_saving import closes, writers
one = Member("one")
one.write("done", "")
marker = os.path.join(one.places["work"], "done")
with open(marker, "w"): print(writers.refuses_lease(marker))
class Nfs:
    def statfs(self, _, result): return struct.pack_into("l", result, 0, 0x6969) or 0
def refuse(*_): raise BlockingIOError
closes._LIBC, fcntl.fcntl = Nfs(), refuse
print(writers.refuses_lease(marker))`
  t.deepEqual(await run(t, program), ['True', 'False'])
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
files = [each.open("rows.csv", text=f"of {each.member}\\n") for each in first]
first[0].write("state/progress.json")
together(first)
print(*(each.read("rows.csv").strip() + each.read("state/progress.json") for each in gang(2)))
alone = Member("alone", attempt=2)
print(alone.read("rows.csv").strip(), alone.read("../output/earlier-ranks/1-1/work/rows.csv"))`
  t.deepEqual(await run(t, program), ['of 0x of 1x', 'of 0 of 1'])
})

test("a rank gets no other rank's files where both wrote the same names, except for their one checkpoint", async (t) => {
  const program = `
fast, slow = first = gang()
for each, count in (fast, 2), (slow, 1):
    for at in range(count):
        each.write(f"done/{at}", "")
        each.write(f"done/state-{at}.pt")
        os.makedirs(f"{each.places['work']}/dirs/{at}")
    each.write("train.log")
fast.write("done/model.pt")
fast.write("position")
together(first)
for attempt in 2, 3:
    members = gang(attempt)
    for each in members:
        print(*(sorted(os.listdir(f"{each.places['work']}/{name}")) for name in ("done", "dirs")), each.read("position"))
    together(members)`
  const ranks = [
    "['0', '1', 'model.pt', 'state-0.pt', 'state-1.pt'] ['0', '1'] x",
    "['0', 'model.pt', 'state-0.pt'] ['0'] x"
  ]
  t.deepEqual(await run(t, program), [...ranks, ...ranks])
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
