import { chmodSync, copyFileSync, existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import test, { type ExecutionContext } from 'ava'
import { unavailableReason } from '../_lab.ts'
import { Sandboxes } from '../_sandboxes.ts'
import { mountProblem } from '../mounts/attach.ts'
import { findTool, run, runUnchecked } from '../host/command.ts'
import { leftovers } from '../_leftovers.ts'

const reason = (await unavailableReason()) || (existsSync('/usr/bin/python3') ? '' : 'no /usr/bin/python3')
const real = reason === '' ? test.serial : test.serial.skip
const NEEDS = `[needs root, wireguard, bubblewrap, python3${reason === '' ? '' : `: ${reason}`}]`

/** What programs do with files, in a folder that was sent. It fails at the first thing that does not work. */
const ORDINARY = `
import fcntl, mmap, os, shutil, socket, sqlite3, tempfile
os.chdir("/work")

base = sqlite3.connect("runs.db")
assert base.execute("pragma journal_mode=wal").fetchone() == ("wal",)
base.execute("create table runs (id)")
base.execute("insert into runs values (7)")
base.commit()
assert sqlite3.connect("runs.db").execute("select id from runs").fetchall() == [(7,)]
base.close()

with open("notes.txt", "a") as file:
    file.write("more\\n")
    file.flush()
    os.fsync(file.fileno())
assert open("notes.txt").read() == "sent\\nmore\\n"
os.rename("code/old.py", "code/new.py")
os.remove("code/unused.py")
os.link("notes.txt", "linked.txt")
assert os.stat("notes.txt").st_nlink == 2
os.rename("models", "kept")
assert os.listdir("kept") == ["tiny.bin"] and not os.path.exists("models")
shutil.rmtree("data")

with open("code/map.bin", "r+b") as file, mmap.mmap(file.fileno(), 0) as mapped:
    mapped[:4] = b"anew"
assert open("code/map.bin", "rb").read() == b"anew bytes"
with open("lock", "w") as file:
    fcntl.flock(file, fcntl.LOCK_EX | fcntl.LOCK_NB)
with tempfile.TemporaryFile(dir=".") as file:
    file.write(b"x")
with socket.socket(socket.AF_UNIX) as server:
    server.bind("server.sock")
os.setxattr("notes.txt", "user.note", b"1")
os.makedirs("out/checkpoint-20")
open("out/checkpoint-20/model.bin", "wb").write(bytes(5_000_000))
assert os.stat("train.py").st_uid == os.getuid() == os.stat(".").st_uid
os.chmod("train.py", 0o755)
print("all works", os.path.ismount("/changes"))
`

const SENT = {
  'notes.txt': 'sent\n',
  'code/old.py': '1',
  'code/unused.py': '2',
  'code/map.bin': 'some bytes',
  'models/tiny.bin': 'm',
  'data/a.csv': 'a'
}

function send(folder: string): void {
  for (const [path, content] of Object.entries(SENT)) {
    mkdirSync(join(folder, path, '..'), { recursive: true })
    writeFileSync(join(folder, path), content)
  }
}

/** Runs `ORDINARY`, and checks that what was sent stays as it was. */
async function useFolder(t: ExecutionContext, sandboxes: Sandboxes): Promise<{ name: string; output: string }> {
  const { name, spec } = await sandboxes.create({}, { fill: send })
  const { output } = await sandboxes.sh(name, `cat >/ray/use.py <<'END'\n${ORDINARY}\nEND\npython3 /ray/use.py`)
  for (const [path, content] of Object.entries(SENT)) t.is(readFileSync(join(spec.workDir, path), 'utf8'), content)
  t.is((await sandboxes.sh(name, 'cat /sent/notes.txt')).output, 'sent\n')
  return { name, output }
}

const sandboxes = new Sandboxes('w')
const noOverlay = reason || ((await mountProblem('overlay', sandboxes.newFolder())) ?? '')
test.after.always(() => sandboxes.close())
const overlaid = noOverlay === '' ? test.serial : test.serial.skip

overlaid(
  `[needs an overlay${noOverlay === '' ? '' : `: ${noOverlay}`}] programs use the folder that was sent as if it were their own, and /changes has what changed`,
  async (t) => {
    const { name, output } = await useFolder(t, sandboxes)
    t.is(output, 'all works True\n')
    const { output: changed } = await sandboxes.sh(name, 'cd /changes && find . -type f | sort; cat notes.txt')
    t.deepEqual(changed.split('\n'), [
      './code/map.bin',
      './code/new.py',

      './linked.txt',
      './lock',
      './notes.txt',
      './out/checkpoint-20/model.bin',
      './runs.db',
      './train.py',
      'sent',
      'more',
      ''
    ])
    const { output: deleted } = await sandboxes.sh(name, 'cd /changes && find . -type c | sort')
    t.deepEqual(deleted.trim().split('\n'), ['./code/old.py', './code/unused.py', './data', './models'])
    t.true(((await sandboxes.privileged.diskUsageMib(name)) ?? 0) >= 5, 'what the job makes counts as its own')
  }
)

const hasLoops = existsSync('/dev/loop-control') && findTool('mkfs.ext4') !== undefined
const powerCut = hasLoops ? overlaid : test.serial.skip

powerCut('[needs an overlay, loop devices, mkfs.ext4] a synced file survives a power cut', async (t) => {
  const onDisk = new Sandboxes('y', 'disk')
  const { path } = onDisk.state
  for (const folder of ['disk', 'after']) mkdirSync(join(path, folder))
  await run(['mkfs.ext4', '-q', join(path, 'image'), '16M'])
  await run(['mount', '-o', 'loop', join(path, 'image'), join(path, 'disk')])
  try {
    const { name } = await onDisk.create()
    await onDisk.sh(name, 'cd /work; echo epoch 40 | dd of=last.pt conv=fsync')
    // The image has only what has reached the device.
    copyFileSync(join(path, 'image'), join(path, 'cut'))
    await run(['mount', '-o', 'loop', join(path, 'cut'), join(path, 'after')])
    const { stdout } = await runUnchecked(['cat', join(path, 'after/jobs', name, 'changes/last.pt')])
    await run(['umount', join(path, 'after')])
    t.is(stdout, 'epoch 40\n')
  } finally {
    await onDisk.close(() => run(['umount', join(path, 'disk')]))
  }
})

real(`${NEEDS} on a disk without overlays, such as that of a container, programs have a copy`, async (t) => {
  const inContainer = new Sandboxes('x', 'merged')
  const { path } = inContainer.state
  for (const folder of ['lower', 'upper', 'scratch', 'merged']) mkdirSync(join(path, folder))
  const layers = `lowerdir=${path}/lower,upperdir=${path}/upper,workdir=${path}/scratch`
  await run(['mount', '-t', 'overlay', 'overlay', '-o', layers, join(path, 'merged')])
  try {
    t.regex((await mountProblem('overlay', join(path, 'merged'))) ?? '', /overlay/)
    const { name, output } = await useFolder(t, inContainer)
    t.is(output, 'all works False\n')
    t.is((await inContainer.sh(name, 'ls -A /changes; stat -c %A /work')).output, 'drwxr-xr-x\n')
  } finally {
    await inContainer.close(() => run(['umount', join(path, 'merged')]))
  }
})

real(`${NEEDS} two jobs with the same files see only their own changes`, async (t) => {
  const one = await sandboxes.create({}, { fill: send })
  const other = await sandboxes.create({ workDir: one.spec.workDir })
  const edit = (word: string) => `cd /work; echo ${word} >>notes.txt; rm -r data; echo ${word} >${word}.txt; cat *.txt`
  t.is((await sandboxes.sh(one.name, edit('one'))).output, 'sent\none\none\n')
  t.is((await sandboxes.sh(other.name, edit('two'))).output, 'sent\ntwo\ntwo\n')
  t.is(readFileSync(join(one.spec.workDir, 'notes.txt'), 'utf8'), 'sent\n')
})

real(`${NEEDS} until the files are there, /work is empty, and a job cannot write to it`, async (t) => {
  const { name } = await sandboxes.create({}, { fill: send, hasWork: false })
  const { output } = await sandboxes.sh(name, 'touch /work/early; ls -A /work; [ -k /work ] && echo waits')
  t.regex(output, /^touch: .*Permission denied\nwaits\n$/)
  await sandboxes.privileged.attachWork(name)
  await sandboxes.privileged.attachWork(name)
  t.regex((await sandboxes.sh(name, '[ -k /work ] || ls /work')).output, /^code\ndata\nmodels\nnotes.txt\ntrain.py\n$/)
})

real(`${NEEDS} nothing that a job leaves in its folder harms the host or keeps the lease from ending`, async (t) => {
  const victim = join(sandboxes.newFolder(), 'victim')
  writeFileSync(victim, 'safe')
  chmodSync(victim, 0o666)
  const { name, destroy } = await sandboxes.create({}, { fill: send })
  const script = `cd /work
    ln -s ${victim} link; echo x >link; ln -s / root; ln -s /etc/shadow notes; cat notes
    mknod sda b 8 0; mknod zero c 0 0; mknod mem c 1 1
    cp /bin/sh own; chmod 6755 own; ./own -c 'id -u' | grep -x 0
    umount /work; umount /changes; mv /work /gone; mount -t tmpfs none /work
    setfattr -n trusted.overlay.opaque -v y code; setfattr -n trusted.overlay.redirect -v /etc code
    python3 - <<'END'
import os
for _ in range(1500):
    os.mkdir("d" * 20)
    os.chdir("d" * 20)
END
    mkdir shut; touch shut/file; chmod 000 shut notes.txt code; ls -a | wc -l`
  const { output } = await sandboxes.sh(name, script)
  t.notRegex(output, /root:|^0$/m)
  t.is(readFileSync(victim, 'utf8'), 'safe')
  await sandboxes.privileged.diskUsageMib(name)
  await destroy()
  t.deepEqual(await leftovers({ owner: sandboxes.owner, names: [name], stateDir: sandboxes.state.path }), [])
  t.is(readFileSync(victim, 'utf8'), 'safe')
})
