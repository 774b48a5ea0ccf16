/** The backup of a job that has the user's paths. */
import test from 'ava'
import { run } from './_saver.ts'

const START = `
def in_place(name, attempt=1):
    root = os.path.join(os.environ["ROOT"], name)
    home, tmp = f"{root}/home", f"{root}/tmp"
    places = {"returns_outside": True, "home": home, "tmp": tmp, "project_path": f"{home}/project"}
    member = Member(name, attempt, uploads=["../home/.cache/a", "../tmp/ray/session_1/a"], places=places)
    member.home, member.tmp = home, tmp
    return member
`

test('with --in-place, the home and /tmp are saved and restored, without caches or the project', async (t) => {
  const program = `
one = in_place("one")
one.write("model", "1"); one.write(f"{one.home}/.tool/state", "2"); one.write(f"{one.tmp}/rows", "3")
one.write(f"{one.home}/ray_results/run/state")
for path in "project/model", ".triton/a", "../tmp/torchinductor_job/a": one.write(f"{one.home}/{path}")
one.rest()
print(*one.names())
two = in_place("two", 2)
print(two.read("model"), two.read(f"{two.home}/.tool/state"), two.read(f"{two.tmp}/rows"), *two.problems)`
  t.deepEqual(await run(t, START + program), [
    'ray_results/run/state swarm-home/.tool/state swarm-tmp/rows work/model',
    '1 2 3'
  ])
})

test('a checkpoint that is half written in the home holds up the backup of all areas', async (t) => {
  const program = `
one = in_place("one")
one.write("progress", "1"); one.rest()
model = one.open(f"{one.home}/model.pt"); one.write("progress", "2"); one.rest()
print(*one.names(), in_place("two", 2).read("progress"))
model.close(); one.rest()
print(*one.names())`
  t.deepEqual(await run(t, START + program), ['work/progress 1', 'swarm-home/model.pt work/progress'])
})

test("a file that is open at the project's local path is not saved half written, also without the flag", async (t) => {
  const program = `
project = os.path.join(os.environ["ROOT"], "project")
one = Member("one", places={"project_path": project})
one.write("config"); one.rest()
# A hard link stands for the second mount.
model = one.open(f"{project}/model.pt"); os.link(model.name, one.places["work"] + "/model.pt")
one.rest(); one.after(60)
print(*one.names())
model.close(); one.rest()
print(*one.names())`
  t.deepEqual(await run(t, program), ['work/config', 'work/config work/model.pt'])
})
