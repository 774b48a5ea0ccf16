/** Checkpoints of members that save at separate moments, as with `--sync local`. */
import test from 'ava'
import { run } from './_saver.ts'

test('the files of all members reach each of them, and a checkpoint that one of them lacks yet is left out', async (t) => {
  const lines = await run(
    t,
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
    print(one.names(), one.read("same.txt"))
    one.rest()
`
  )
  const names = "['work/out/checkpoint-1/shard-0.pt', 'work/out/checkpoint-1/shard-1.pt', 'work/same.txt']"
  t.deepEqual(lines, [`${names} of 0`, `${names} of 1`])
})

test('a quick member keeps the last checkpoint that all have, although it has deleted its part', async (t) => {
  const lines = await run(
    t,
    `
slow, quick = (Member(name, member=at, members=2) for at, name in enumerate(["slow", "quick"]))
slow.write("out/checkpoint-20/state-0.json", mtime=20)
slow.rest()
for step in (20, 40, 60):
    quick.write(f"out/checkpoint-{step}/state-1.json", mtime=step)
    shutil.rmtree(os.path.join(quick.places["work"], f"out/checkpoint-{step - 40}"), ignore_errors=True)
    quick.rest()
again = Member("again", attempt=2, members=2)
print(again.names())
slow.write("out/checkpoint-40/state-0.json", mtime=40)
slow.rest()
quick.write("out/checkpoint-60/state-1.json", mtime=60)
quick.rest()
print(quick.names())
`
  )
  t.deepEqual(lines, [
    "['work/out/checkpoint-20/state-0.json', 'work/out/checkpoint-20/state-1.json']",
    "['work/out/checkpoint-40/state-1.json', 'work/out/checkpoint-60/state-1.json']"
  ])
})

test('a quick member also waits for one that has only started later, but not for ever', async (t) => {
  const lines = await run(
    t,
    `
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
print(again.names())
storage.remove("index/1/0")
sys.modules["_swarm_saving.backup"]._SLOW_START_S = 0
quick.write("out/checkpoint-60/state-1.json", mtime=60)
quick.rest()
print(quick.names())
`
  )
  t.deepEqual(lines, [
    "['work/out/checkpoint-20/state-0.json', 'work/out/checkpoint-20/state-1.json']",
    "['work/out/checkpoint-40/state-1.json', 'work/out/checkpoint-60/state-1.json']"
  ])
})

test('a restore fails if a part is gone', async (t) => {
  const program = `
one = Member("one")
for step in 1, 2: one.write(f"out/checkpoint-{step}/model.pt", mtime=step)
one.rest()
storage.remove(one.saved["work/out/checkpoint-1/model.pt"]["key"])
try: Member("two", attempt=2)
except OSError as error: print(str(error).partition(":")[0])`
  t.deepEqual(await run(t, program), ['out/checkpoint-1/model.pt'])
})

test("a worker that joins a later attempt gets the restored files, and completes checkpoints in a lost one's place", async (t) => {
  const lines = await run(
    t,
    `
def save(step, *members):
    for rank, each in enumerate(members):
        each.write(f"checkpoint-{step}/{rank}.pt", mtime=step)
        each.rest()
save(1, Member("first"))
lead, lost = (Member(f"m{at}", attempt=2, member=at, members=2) for at in (0, 1))
for each in (lost, lead):
    each.rest()
save(2, lead, lost)
added = Member("added", attempt=2, member=100_003, members=3)
print(added.names())
save(3, lead, added)
save(4, lead)
again = Member("again", attempt=3)
print(again.names()[-2:])
`
  )
  t.deepEqual(lines, ["['work/checkpoint-1/0.pt']", "['work/checkpoint-3/0.pt', 'work/checkpoint-3/1.pt']"])
})
