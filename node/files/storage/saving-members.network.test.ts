/** Checkpoints that several members write together. */
import test from 'ava'
import { openGang } from './_gang.ts'
import { run } from './_saver.ts'

test('the files of all members reach each of them, and a checkpoint that one of them lacks yet is left out', async (t) => {
  const [member] = await openGang(t, ['a'])
  const lines = await run(
    t,
    member!,
    `
lead, other = Member("a", members=2), Member("b", member=1, members=2)
for step in (1, 2):
    lead.write(f"out/checkpoint-{step}/shard-0.pt", f"lead {step}")
other.write("out/checkpoint-1/shard-1.pt", "other 1")
for each in (lead, other):
    each.write("same.txt", f"of {each.member}")
    each.rest()
for number in (0, 1):
    one = Member(f"again-{number}", attempt=2, member=number, members=2)
    one.restore()
    print(one.names(), one.read("same.txt"))
    one.rest()
one.rest()
lead = Member("third", attempt=3)
lead.restore()
print(lead.names())
`
  )
  const names = "['work/out/checkpoint-1/shard-0.pt', 'work/out/checkpoint-1/shard-1.pt', 'work/same.txt']"
  t.deepEqual(lines, [`${names} of 0`, `${names} of 0`, names])
})

test('a quick member keeps the last checkpoint that all have, although it has deleted its part', async (t) => {
  const [member] = await openGang(t, ['a'])
  const lines = await run(
    t,
    member!,
    `
import shutil
slow, quick = (Member(name, member=at, members=2) for at, name in enumerate(["slow", "quick"]))
slow.write("out/checkpoint-20/state-0.json", mtime=20)
slow.rest()
for step in (20, 40, 60):
    quick.write(f"out/checkpoint-{step}/state-1.json", mtime=step)
    shutil.rmtree(os.path.join(quick.places["work"], f"out/checkpoint-{step - 40}"), ignore_errors=True)
    quick.rest()
again = Member("again", attempt=2, members=2)
again.restore()
print(again.names())
slow.write("out/checkpoint-40/state-0.json", mtime=40)
slow.rest()
quick.after(10)
print(quick.names())
`
  )
  t.deepEqual(lines, [
    "['work/out/checkpoint-20/state-0.json', 'work/out/checkpoint-20/state-1.json']",
    "['work/out/checkpoint-40/state-1.json', 'work/out/checkpoint-60/state-1.json']"
  ])
})

test('a quick member also waits for one that has only started later, but not for ever', async (t) => {
  const [member] = await openGang(t, ['a'])
  const lines = await run(
    t,
    member!,
    `
import shutil
slow, quick = (Member(name, member=at, members=2) for at, name in enumerate(["slow", "quick"]))
def train(*steps):
    for step in steps:
        quick.write(f"out/checkpoint-{step}/state-1.json", mtime=step)
        shutil.rmtree(os.path.join(quick.places["work"], f"out/checkpoint-{step - 40}"), ignore_errors=True)
        quick.rest()
        quick.after(10)
train(20, 40, 60)
slow.write("out/checkpoint-20/state-0.json", mtime=20)
slow.rest()
again = Member("again", attempt=2, members=2)
again.restore()
print(again.names())
storage.remove("index/1/0")
quick.after(600)
print(quick.names())
`
  )
  t.deepEqual(lines, [
    "['work/out/checkpoint-20/state-0.json', 'work/out/checkpoint-20/state-1.json']",
    "['work/out/checkpoint-40/state-1.json', 'work/out/checkpoint-60/state-1.json']"
  ])
})

test('a checkpoint of which a part cannot be fetched does not hide the one before', async (t) => {
  const [member] = await openGang(t, ['a'])
  const lines = await run(
    t,
    member!,
    `
one = Member("one")
for step in (1, 2):
    for name in ("model.pt", "state.json"):
        one.write(f"out/checkpoint-{step}/{name}", name, 1000 * step)
    one.rest()
storage.remove(one.saved["work/out/checkpoint-2/state.json"]["key"])
two = Member("two", attempt=2)
print(two.restore())
print(os.listdir(os.path.join(two.places["work"], "out")), two.problems)
two.rest()
print(len(two.names()))
for path, entry in one.saved.items():
    if "checkpoint-1" in path:
        storage.remove(entry["key"])
print(Member("three", attempt=3).restore())
`
  )
  t.regex(lines[0]!, /^out\/checkpoint-1, as of /)
  t.regex(lines[1]!, /^\['checkpoint-1'\] \["not restored from an earlier attempt: out\/checkpoint-2\/state\.json: /)
  t.deepEqual(lines.slice(2), ['4', 'None'])
})

test('in a shared directory, neither a missing shard nor a cut file replaces a whole backup', async (t) => {
  const [member] = await openGang(t, ['a'])
  const program = `
from _swarm_saving import remote_writes
remote_writes._servers = lambda: {str(os.getpid())}
lead = Member("lead")
lead.watch.may_serve = True
for path in "out/step-1/rank0", "out/step-1/rank1", "out/last":
    lead.write(path, "whole")
lead.rest()
lead.write("out/step-2/rank0")
with open(lead.watch.place_of("work/out/last"), "w"):
    lead.after(1)
for seconds in 10, 60:
    lead.rest()
    lead.after(seconds)
    print("work/out/step-2/rank0" in lead.saved, lead.saved["work/out/last"]["size"])
`
  t.deepEqual(await run(t, member!, program), ['False 5', 'True 0'])
})

test("a worker that joins a later attempt gets the restored files, and completes checkpoints in a lost one's place", async (t) => {
  const [member] = await openGang(t, ['a'])
  const lines = await run(
    t,
    member!,
    `
def save(step, *members):
    for rank, each in enumerate(members):
        each.write(f"checkpoint-{step}/{rank}.pt", mtime=step)
        each.rest()
save(1, Member("first"))
lead, lost = (Member(f"m{at}", attempt=2, member=at, members=2) for at in (0, 1))
for each in (lost, lead):
    each.restore()
    each.rest()
save(2, lead, lost)
added = Member("added", attempt=2, member=100_003, members=3)
added.restore()
print(added.names())
save(3, lead, added)
save(4, lead)
again = Member("again", attempt=3)
again.restore()
print(again.names()[-2:])
`
  )
  t.deepEqual(lines, ["['work/checkpoint-1/0.pt']", "['work/checkpoint-3/0.pt', 'work/checkpoint-3/1.pt']"])
})

// `save` takes a step, which is also its time, and the members whose shards arrive. `size` takes a time and a count.
for (const [change, steps, restored] of [
  ['a replacement rewrites one', 'save(1, a, b); save(1, a, c); save(2, a, c); save(3, a)', '1a 1c 2a 2c'],
  ['the job shrinks', 'save(1, a, b); size(2, 1); save(3, a); save(4, a)', '1a 1b 4a'],
  ['the job grows', 'size(1, 2); save(2, a, b); size(3, 3); save(4, a, b, c); save(5, a, b)', '2a 2b 4a 4b 4c'],
  ['a replacement has saved nothing yet', 'save(1, a, b); size(2, 1); size(3, 2); save(4, a); save(5, a)', '1a 1b']
])
  test(`only whole checkpoints are restored after ${change}`, async (t) => {
    const [member] = await openGang(t, ['a'])
    const program = `
import io
from _swarm_saving.main import next_line
a, b, c = (Member(name, member=at, members=2) for name, at in zip("abc", (0, 1, 100_003)))
reader, writer = os.pipe()
def size(second, count):
    os.write(writer, b"members %d %d000\\n" % (count, second))
    next_line(io.FileIO(reader, closefd=False), 0, a)
def save(step, *members):
    for rank, each in enumerate(members):
        each.write(f"checkpoint-{step}/{rank}.pt", f"{step}{'abc'[min(each.member, 2)]}", mtime=step)
        each.rest()
${steps}
again = Member("again", attempt=2)
again.restore()
print(*(again.read(name[5:]) for name in again.names()))
`
    t.deepEqual(await run(t, member!, program), [restored])
  })

test('a restart warns that Ray Data would append to its restored files', async (t) => {
  const [member] = await openGang(t, ['a'])
  const program = `
first = Member("first")
first.write("table/1_${'7c'.repeat(16)}_000001-0.parquet", mtime=1)
first.rest()
again = Member("again", attempt=2)
again.restore()
print(*again.problems)
`
  t.regex((await run(t, member!, program)).join(), /^table\/ has Ray Data files .* rows twice/)
})
