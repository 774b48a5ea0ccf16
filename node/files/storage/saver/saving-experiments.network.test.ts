/** The backup of `~/ray_results`. */
import test, { type ExecutionContext } from 'ava'
import { run } from './_saver.ts'

const START = `
import glob, json, shutil
RUN = "../ray_results/run"
def files_of(member):
    folder = os.path.join(member.places["work"], RUN)
    return sorted(os.path.relpath(path, folder) for path in glob.glob(folder + "/**", recursive=True) if os.path.isfile(path))
def checkpoint(member, number, text="x"):
    member.write(f"{RUN}/checkpoint_{number}/model", text)
    member.write(f"{RUN}/state.json", str(number))
def restarted(attempt=2, **more):
    member = Member(f"restarted-{attempt}", attempt=attempt, **more)
    return member
one = Member("one")
`

async function linesOf(t: ExecutionContext, program: string): Promise<string[]> {
  return await run(t, START + program)
}

test('an experiment is restored as it was at one moment, although Ray goes on during the upload', async (t) => {
  const program = `
checkpoint(one, 1)
put = storage.put
def put_while_training(*args):
    checkpoint(one, 2)
    shutil.rmtree(os.path.join(one.places["work"], RUN, "checkpoint_1"), ignore_errors=True)
    put(*args)
one.moments.phase = Phase.EXITED
storage.put = put_while_training
one.after(1)
storage.put = put
two = restarted()
print(two.read(f"{RUN}/state.json"), *files_of(two))
one.after(10)
three = restarted(3)
print(three.read(f"{RUN}/state.json"), *files_of(three))
`
  t.deepEqual(await linesOf(t, program), ['1 checkpoint_1/model state.json', '2 checkpoint_2/model state.json'])
})

test('a checkpoint or a state that is being written is not saved', async (t) => {
  const program = `
checkpoint(one, 1)
one.rest()
one.write(f"{RUN}/checkpoint_2/first")
with open(os.path.join(one.places["work"], RUN, "checkpoint_2/second"), "w"):
    one.after(10)
    with open(os.path.join(one.places["work"], RUN, "state.json"), "w"):
        one.after(10)
two = restarted()
print(two.read(f"{RUN}/state.json"), *files_of(two))
`
  t.deepEqual(await linesOf(t, program), ['1 checkpoint_1/model state.json'])
})

for (const [whose, member] of [
  ['the lead', 'one'],
  ['another member', 'Member("other", member=1, members=2)']
])
  test(`experiments keep their room if a later file of ${whose} does not fit`, async (t) => {
    const program = `
checkpoint(one, 1, "a" * 600_000)
one.rest()
writer = ${member}
writer.write("model.pt", "b" * 600_000)
writer.rest()
two = restarted()
print(os.listdir(two.places["work"]), *files_of(two), "model.pt does not fit" in writer.problems[-1])
`
    t.deepEqual(await linesOf(t, program), ['[] checkpoint_1/model state.json True'])
  })

test('experiments outlast an attempt whose lead saved nothing', async (t) => {
  const program = `
checkpoint(one, 1)
one.rest()
member = restarted(member=1, members=2)
member.rest()
print(files_of(member), *files_of(restarted(3)))
`
  t.deepEqual(await linesOf(t, program), ['[] checkpoint_1/model state.json'])
})

test('a job in a subdirectory saves paths relative to it, and restores those above it too', async (t) => {
  const program = `
inner = Member("inner", places={"subdir": "step1"})
inner.write("step1/model", "inside")
inner.write("data/model", "above")
inner.rest()
two = restarted(places={"subdir": "step1"})
print(*inner.names(), two.read("step1/model"), two.read("data/model"))`
  t.deepEqual(await linesOf(t, program), ['repository/data/model work/model inside above'])
})

test('experiments are not saved if the job leaves them on the provider', async (t) => {
  const program = `
one = Member("leaving", places={"has_ray_results": False})
checkpoint(one, 1)
one.write("model")
one.rest()
one.after(10)
two = restarted()
print(two.read("model"), *files_of(two))
`
  t.deepEqual(await linesOf(t, program), ['x'])
})
