/** Which files of one member are saved as a checkpoint, and when. */
import { execFile } from 'node:child_process'
import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { promisify } from 'node:util'
import test from 'ava'
import { openGang } from '../_gang.ts'
import { PACKAGES, run } from './_saver.ts'

test('the next attempt finds what was saved, with its names, times and rights', async (t) => {
  const lines = await run(
    t,
    `
one = Member("one")
one.write("out/checkpoint-20/model.pt", "twenty", 1000)
one.write("train.sh", "run")
os.chmod(os.path.join(one.places["work"], "train.sh"), 0o755)
os.symlink("checkpoint-20", os.path.join(one.places["work"], "out/last"))
with open(os.path.join(one.places["output"], "result.txt"), "w") as file:
    file.write("mine")
one.rest()
two = Member("two", attempt=2)
print(two.restored)
print(two.read("out/last/model.pt"), os.path.getmtime(os.path.join(two.places["work"], "out/checkpoint-20/model.pt")))
print(oct(os.stat(os.path.join(two.places["work"], "train.sh")).st_mode & 0o777))
print(open(os.path.join(two.places["output"], "result.txt")).read())
two.rest()
print(two.backup.uploads.sent_bytes, storage.ls("index", deep=True)[-1]["name"])
`
  )
  t.regex(lines[0]!, /^train\.sh and 3 more files, as of |^\$SWARM_OUTPUT\/result\.txt and 3 more files, as of /)
  t.deepEqual(lines.slice(1), ['twenty 1000.0', '0o755', 'mine', '0 index/2/0'])
})

test('restored directories have their times and their order, also empty ones', async (t) => {
  const program = `
one = Member("one")
os.chdir(one.places["work"])
for at, step in enumerate((700, 800, 900, 1000)):
    one.write(f"out/step_{step}/model.bin", mtime=1000 + at)
    os.utime(f"out/step_{step}", (1000 + at, 1000.5 + at))
for folder in "plots/loss", "out/step_1100", "../output/samples": os.makedirs(folder, 0o750)
os.utime("out/step_1100", (1004, 1004.5))
one.rest()
print(one.names())
one.wait()
two = Member("two", attempt=2)
os.chdir(two.places["work"] + "/out")
print(*(os.path.getmtime(name) for name in sorted(os.listdir(), key=os.path.getctime)))
print(oct(os.stat("../plots/loss").st_mode & 0o777), os.listdir(two.places["output"]))
`
  t.deepEqual(await run(t, program), ['[]', '1000.5 1001.5 1002.5 1003.5 1004.5', "0o750 ['samples']"])
})

/** Shell commands that run beside the uploads `dir/a` and `file`. A backup follows each of them. */
const CHANGES: Record<string, string[]> = {
  'a directory that became a link': ['mv dir first; ln -s first dir'],
  'a directory that became a file': ['rm -r dir; echo 1 > dir'],
  'a file that became a directory': ['rm file; mkdir -p file/in; echo 1 > file/in/a'],
  'a file that became an empty directory': ['rm file; mkdir file'],
  'hard links': ['echo 1 > a; echo 1 > copy', 'ln a dir/b; ln a c', 'echo 2 >> c'],
  'a hard link to an upload': ['ln file second'],
  'a hard link that became a copy': ['echo 1 > a; ln a b', 'cp -p a c; mv c b'],
  'empty directories as the only change': ['mkdir -p done/1 lock', 'mkdir done/2; rmdir lock'],
  'progress in .cache': ['mkdir .cache; echo 1 > .cache/position']
}

for (const [title, commands] of Object.entries(CHANGES))
  test(`two restarts keep ${title}`, async (t) => {
    const program = `
def tree(member):
    listing = "find . -printf '%p %y %l\\n' -type f -printf '%p %n\\n' -exec grep -H '' {} + | sort"
    print(subprocess.check_output(listing, shell=True, cwd=member.places["work"]))
one = Member("one", uploads=["dir/a", "file"])
for command in ${JSON.stringify(commands)}:
    subprocess.run(command, shell=True, check=True, cwd=one.places["work"])
    one.rest()
tree(one)
for attempt in 2, 3:
    later = Member("later", attempt, uploads=["dir/a", "file"])
    tree(later)
    later.rest()`
    const [written, ...restored] = await run(t, program)
    t.deepEqual(restored, [written, written])
  })

test('a pipe does not block saving, and a restored file does not displace one with a suffix', async (t) => {
  const program = `
one = Member("one")
os.mkfifo(os.path.join(one.places["output"], "pipe"))
for name in ("model.partial", "model"):
    one.write(name, name)
    one.rest()
two = Member("two", attempt=2)
print(two.read("model.partial"), two.read("model"))
`
  t.deepEqual(await run(t, program), ['model.partial model'])
})

test('a program that has written nothing leaves word of it, so that the next attempt does not look for more', async (t) => {
  const program = `
one = Member("one")
one.rest()
print([each["name"] for each in storage.ls()])
print([Member("two", attempt=2).restored])
`
  t.deepEqual(await run(t, program), ["['index']", "['']"])
})

test('a checkpoint that is still written does not replace the one before', async (t) => {
  const lines = await run(
    t,
    `
one = Member("one")
one.write("checkpoint-1/model.pt", "whole")
one.rest()
one.write("checkpoint-2/config.json", "new")
file = os.path.join(one.places["work"], "checkpoint-2/model.pt")
writer = subprocess.Popen([sys.executable, "-c", "import sys; f = open(sys.argv[1], 'w'); f.write('half'); f.flush(); print(flush=True); input(); f.write(' whole'); f.close(); print(flush=True); input()", file], stdin=subprocess.PIPE, stdout=subprocess.PIPE)
writer.stdout.readline()
shutil.rmtree(os.path.join(one.places["work"], "checkpoint-1"))
one.rest()
one.after(100)
print(one.names())
writer.stdin.write(b"\\n")
writer.stdin.flush()
writer.stdout.readline()
one.rest()
print(one.names())
writer.communicate(b"\\n")
two = Member("two", attempt=2)
print(two.read("checkpoint-2/model.pt"))
`
  )
  t.deepEqual(lines, [
    "['work/checkpoint-1/model.pt']",
    "['work/checkpoint-2/config.json', 'work/checkpoint-2/model.pt']",
    'half whole'
  ])
})

test('the last checkpoint is saved although the one before is still on its way to the requester', async (t) => {
  const program = `
index.is_copied = lambda changes: False
one = Member("one")
for step in (1, 2):
    one.write(f"checkpoint-{step}/model.pt", str(step), step)
    one.rest()
print(one.names())
one.moments.phase = Phase.EXITED
one.look(one.now, is_urgent=True)
print(one.names())
`
  const first = "'work/checkpoint-1/model.pt'"
  t.deepEqual(await run(t, program), [`[${first}]`, `[${first}, 'work/checkpoint-2/model.pt']`])
})

test('half a file of a process that was killed is not taken for a checkpoint', async (t) => {
  const lines = await run(
    t,
    `
one = Member("one")
one.write("model.pt", "whole")
one.rest()
file = os.path.join(one.places["work"], "model.pt")
writer = subprocess.Popen([sys.executable, "-c", "import sys; f = open(sys.argv[1], 'w'); f.write('half'); f.flush(); print(flush=True); input()", file], stdin=subprocess.PIPE, stdout=subprocess.PIPE)
writer.stdout.readline()
one.rest()
writer.kill()
writer.communicate()
one.rest()
two = Member("two", attempt=2)
print(two.read("model.pt"))
`
  )
  t.deepEqual(lines, ['whole'])
})

test('a file of results has all rows up to the checkpoint that is saved', async (t) => {
  const program = `
one = Member("one")
for step in "1", "12":
    one.write("out/rows.jsonl", step)
    one.write("state", step)
    one.rest()
two = Member("two", attempt=2)
print(two.read("state"), two.read("out/rows.jsonl"))
`
  t.deepEqual(await run(t, program), ['12 12'])
})

/** Rewrites `model` and then `state` with the number of its step, for ever. Each is half written for a while. */
const REWRITER = `
import itertools, os, sys, time
os.chdir(sys.argv[1])
metrics = open("metrics.csv", "w")
for step in itertools.count(1):
    for name in ("model", "state"):
        with open(name, "w") as file:
            file.write(f"{step} "); file.flush(); time.sleep(0.05); file.write("whole")
        time.sleep(0.02)
    print(step, file=metrics, flush=True)
    if step == 1: print(flush=True)
    time.sleep(0.3)
`

test('files that are rewritten twice a second are saved whole and of one step, again and again', async (t) => {
  const program = `
one = Member("one")
writer = subprocess.Popen([sys.executable, "-c", ${JSON.stringify(REWRITER)}, one.places["work"]], stdout=subprocess.PIPE)
try:
    writer.stdout.readline()
    seen = []
    for _ in range(600):
        time.sleep(0.1)
        one.look(time.monotonic())
        if "work/state" in one.saved:
            two = Member("two", attempt=2)
            seen.append(f'{two.read("model")},{two.read("state")}')
        if len(set(seen)) == 2: break
    print(*dict.fromkeys(seen), sep="\\n")
finally:
    writer.kill()
`
  const lines = await run(t, program)
  t.is(lines.length, 2)
  for (const line of lines) t.regex(line, /^(\d+) whole,\1 whole$/)
})

/** Keeps only its newest checkpoint, and makes three in a second. */
const ROTATOR = `
import itertools, os, shutil, sys, time
os.chdir(sys.argv[1])
for step in itertools.count(1):
    os.mkdir(f"checkpoint-{step}")
    for name in ("model", "state"):
        with open(f"checkpoint-{step}/{name}", "w") as file: file.write(str(step))
    shutil.rmtree(f"checkpoint-{step - 1}", ignore_errors=True)
    time.sleep(0.3)
`

test('a program that replaces its numbered checkpoint three times a second has a whole one saved', async (t) => {
  const program = `
one = Member("one")
writer = subprocess.Popen([sys.executable, "-c", ${JSON.stringify(ROTATOR)}, one.places["work"]])
try:
    for _ in range(600):
        time.sleep(0.1)
        one.look(time.monotonic())
        if one.saved: break
finally:
    writer.kill()
print(*one.names())
`
  const [names = ''] = await run(t, program)
  t.regex(names, /^work\/(checkpoint-\d+)\/model work\/\1\/state/)
})

test('a rewrite with the same size and time is saved, and half a file that a failing program closed is not', async (t) => {
  const program = `
one = Member("one")
def restored():
    two = Member("two", attempt=2)
    return two.read("state")
for step in "1234":
    time.sleep(0.02)
    one.write("state", step, mtime=1000)
    one.after(1)
    one.after(1)
print(restored())
one.write("state", "")
# The pauses between writes are real time, so on a busy machine they can be longer than "briefly".
sys.modules["_swarm_saving.moment"].BRIEFLY = 3600
one.moments.phase = Phase.FAILED
one.look(one.now, is_urgent=True)
print(restored())
`
  t.deepEqual(await run(t, program), ['4', '4'])
})

test('a checkpoint of the Trainer counts once its last file is there, and a log does not hold it up', async (t) => {
  const lines = await run(
    t,
    `
one = Member("one")
log = open(os.path.join(one.places["work"], "train.log"), "w")
for name in ("model.safetensors", "optimizer.pt", "scheduler.pt"):
    one.write(f"out/checkpoint-20/{name}")
one.write("notes.txt")
one.rest()
print(one.names())
one.write("out/checkpoint-20/trainer_state.json")
one.rest()
print(len(one.names()))
`
  )
  t.deepEqual(lines, ['[]', '6'])
})

for (const [end, lines] of Object.entries({ exited: ['{"saved": 1, "copies": 1}'], killed: [] }))
  test(`a program's files count only if it was not killed, also when the saver is behind its orders: ${end}`, async (t) => {
    const [member] = await openGang(t, ['a'])
    const root = await mkdtemp(join(tmpdir(), 'swarm-saving-'))
    t.teardown(async () => await rm(root, { recursive: true, force: true }))
    await mkdir(join(root, 'work'))
    await writeFile(join(root, 'work', 'model.pt'), 'whole')
    const places = { work: join(root, 'work'), output: join(root, 'output'), sent: '', layer: '' }
    const settings = { member: { attempt: 1, number: 0, is_lead: true, size: 1, max_bytes: 1e9 }, places }
    const env = { ...process.env, SWARM_STORAGE: member!.url, PYTHONDONTWRITEBYTECODE: '1' }
    const saver = promisify(execFile)('python3', ['-I', '-S', join(PACKAGES, '_swarm_saving/main.py')], { env })
    // Its input stays open, as in a lease.
    saver.child.stdin?.write(`${JSON.stringify(settings)}\nbegin\nflush\nstopping\n${end}\nfinish\n`)
    t.deepEqual(
      (await saver).stdout.split('\n').filter((line) => /"(saved|finished)"/.test(line)),
      [...lines, '{"finished": true}']
    )
  })

test("if training outlives a member, the next attempt gets all of rank 0's checkpoints and no others", async (t) => {
  const program = `
for rank, steps in enumerate([(1, 2), (1,), (1, 2, 3)]):
    one = Member(str(rank), member=rank, members=3, is_resilient=True)
    for step in steps:
        one.write(f"checkpoint-{step}/" + (f"rng_state_{rank}.pth" if rank else "model.pt"))
        one.rest()
    assert not one.problems
two = Member("next", attempt=2)
print(two.names())
`
  t.deepEqual(await run(t, program), ["['work/checkpoint-1/model.pt', 'work/checkpoint-2/model.pt']"])
})

/** What a second attempt writes, as path, content and seconds since its start, and whether that is progress. */
const SECOND_ATTEMPTS: Record<string, [writes: string, isProgress: boolean]> = {
  'a checkpoint with a higher number': ['("checkpoint-100/model.pt", "new", 0)', true],
  'a checkpoint that replaces the last one': ['("last.ckpt", "new", 600)', true],
  'a file that keeps changing': ['("count", "1", 0), ("count", "2", 5)', true],
  'a checkpoint with a lower number': ['("checkpoint-9/model.pt", "new", 600)', false],
  'new weights at the start': ['("last.ckpt", "new", 0), ("checkpoint-20/model.pt", "newer", 0)', false],
  'the same weights after a slow start': ['("last.ckpt", "old", 600)', false],
  'settings after a slow start': ['("config.json", "new", 600), ("version_1/hparams.yaml", "newer", 600)', false],
  'a growing log': ['("train.log", "1", 0), ("train.log", "12", 600)', false]
}

for (const [what, [writes, isProgress]] of Object.entries(SECOND_ATTEMPTS))
  test(`${isProgress ? 'progress' : 'no progress'}: ${what}`, async (t) => {
    const program = `
one = Member("one")
for path in ("checkpoint-20/model.pt", "last.ckpt", "config.json"):
    one.write(path, "old")
one.rest()
start = time.time()
for attempt, writes in ((2, [${writes}]), (3, [])):
    member = Member(str(attempt), attempt=attempt)
    for path, text, seconds in writes:
        member.write(path, text, start + seconds)
        member.rest()
        member.after(60)
    member.rest()
    print(member.backup.checkpoint_attempt)
`
    t.deepEqual(await run(t, program), isProgress ? ['2', '2'] : ['0', '0'])
  })
