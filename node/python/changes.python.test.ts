import { execFileSync } from 'node:child_process'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import test, { type ExecutionContext } from 'ava'

const PACKAGE = import.meta.dirname
const SENT = `
import os, shutil, socket, stat, sys
from _swarm_files.changes import changed, deleted
def write(path, text=""):
    os.makedirs(os.path.dirname(path) or ".", exist_ok=True)
    with open(path, "w") as file: file.write(text)
write("sent/train.py", "x = 1"); write("sent/src/model.py", "y"); write("sent/src/old.py", "z"); write("sent/out/loss", "1")
os.symlink("train.py", "sent/link")
`
/** What a program does in a copy of the folder, and what of it has to be found. */
const PROGRAM = `
write("model.pt", "weights"); write("out/run 1/ck\\udce9.bin"); write("src/model.py", "yy"); os.remove("src/old.py")
os.symlink("model.pt", "best"); os.makedirs("empty/folder"); os.chmod("train.py", 0o600)
for cache in ("__pycache__", "src/__pycache__", "out/.cache", "nb/.ipynb_checkpoints"): write(cache + "/file")
write("wheels/CACHEDIR.TAG", "Signature: 8a477f597d28d172789f06886806bc55\\n# more"); write("wheels/file")
write("env/pyvenv.cfg"); write("conda/conda-meta/history"); write("wandb/run-1/files/config.yaml"); write(".gitignore", "*")
socket.socket(socket.AF_UNIX).bind("socket"); os.mkfifo("pipe")
write("closed/file"); os.chmod("closed", 0)
`
const FOUND = [
  '.gitignore',
  'best',
  'closed/file',
  'model.pt',
  'nb/.ipynb_checkpoints/file',
  'out/.cache/file',
  'out/run 1/ck\\udce9.bin',
  'src/model.py',
  'wandb/run-1/files/config.yaml',
  'wheels/CACHEDIR.TAG',
  'wheels/file'
]

function run(t: ExecutionContext, script: string): string[] {
  const cwd = mkdtempSync(join(tmpdir(), 'swarm-changes-'))
  t.teardown(() => {
    execFileSync('chmod', ['-R', 'u+rwX', cwd])
    rmSync(cwd, { recursive: true })
  })
  const env = { ...process.env, PYTHONPATH: PACKAGE, PYTHONDONTWRITEBYTECODE: '1' }
  const print = "print(*sorted(path.encode('utf-8', 'backslashreplace').decode() for path, _ in found), sep='\\n')"
  return execFileSync('python3', ['-S', '-c', `${SENT}${script}\n${print}`], { cwd, env, encoding: 'utf8' })
    .trim()
    .split('\n')
}

test('in a copy of what was sent, what a program made or wrote to is found, without virtualenvs and sockets', (t) => {
  const script = `
shutil.copytree("sent", "work", symlinks=True); os.chdir("work")
${PROGRAM}
os.chdir("..")
found = changed("work", "sent", "no layer")
`
  t.deepEqual(run(t, script), FOUND)
})

test('two names of a new file are found as one file, also if only one is in a new folder', (t) => {
  // The links in `work` and in `layer` stand for the two devices of an overlay.
  const script = `
shutil.copytree("sent", "work", symlinks=True)
for top in "work", "layer": write(f"{top}/runs/1.csv"); os.link(f"{top}/runs/1.csv", f"{top}/latest.csv")
os.path.ismount = lambda path: path == "layer"
found = dict(changed("work", "sent", "layer"))
found = [(f"{len(found)} names of {len({info.st_ino for info in found.values()})} file", None)]
`
  t.deepEqual(run(t, script), ['2 names of 1 file'])
})

test('in the layer of an overlay, files that were only opened for writing are not taken for changed ones', (t) => {
  const script = `
shutil.copytree("sent", "work", symlinks=True); os.mkdir("layer"); os.chdir("layer")
shutil.copy2("../sent/train.py", "train.py"); write("src/old.py")
${PROGRAM}
# The kernel marks a deleted file in this way.
os.mknod("src/old.py", stat.S_IFCHR, os.makedev(0, 0))
# A file can change without a new time.
old = os.stat("../sent/out/loss"); write("out/loss", "2"); os.utime("out/loss", ns=(old.st_atime_ns, old.st_mtime_ns))
os.chdir(".."); shutil.copytree("layer/env", "work/env"); shutil.copytree("layer/conda", "work/conda"); os.makedirs("work/closed")
os.chmod("layer/closed", 0o700)
found = changed("work", "sent", "layer")
`
  t.deepEqual(run(t, script), [...FOUND, 'out/loss'].sort())
})

test('a deleted file is found also if a deleted directory beside it had a file of that name', (t) => {
  const script = `
write("sent/checkpoints/state.json"); write("sent/state.json")
shutil.copytree("sent", "work", symlinks=True); shutil.rmtree("work/checkpoints"); os.remove("work/state.json")
found = [(path, None) for path in deleted("work", "sent", is_complete=True)]
`
  t.deepEqual(run(t, script), ['checkpoints', 'checkpoints/state.json', 'state.json'])
})

test('a folder that cannot be read is reported, and a file that vanishes meanwhile is not', (t) => {
  const script = `
shutil.copytree("sent", "work", symlinks=True)
for name in "abc": write(f"work/new/{name}")
errors = []
walk = changed("work", "sent", "no layer", errors.append)
first = next(walk)
for name in "abc":
    if f"new/{name}" != first[0]: os.remove(f"work/new/{name}")
found = list(walk)
assert not found and not errors, (found, errors)
real, os.scandir = os.scandir, lambda path: real(path) if "new" not in path else real("/proc/self/mem")
found = changed("work", "sent", "no layer", errors.append)
assert not list(found) and len(errors) == 1, errors
found = [("ok", None)]
`
  t.deepEqual(run(t, script), ['ok'])
})

test("in Ray's copy of a working_dir, only what tasks wrote is found, even if Ray asks for the copy again", (t) => {
  const script = `
import asyncio, types
from _swarm_files import ray_copies
ray_copies._RECORDS = "records"
async def unpack(): return "sent"
ray = types.SimpleNamespace(download_and_unpack_package=unpack)
ray_copies.install(ray)
asyncio.run(ray.download_and_unpack_package())
write("sent/model.pt"); write("sent/out/loss", "0.5")
asyncio.run(ray.download_and_unpack_package())
os.chmod("sent/train.py", 0o755)
found = ray_copies.written(*next(ray_copies.recorded()), onerror=None)`
  t.deepEqual(run(t, script), ['model.pt', 'out/loss'])
})

test("git's index is found only together with another change in .git", (t) => {
  const found = (...names: string[]): string[] => {
    const script = `
write("sent/.git/index", "old"); write("sent/.git/HEAD")
shutil.copytree("sent", "work", symlinks=True)
for name in ${JSON.stringify(names)}: write("work/" + name, "written")
found = changed("work", "sent", "no layer")`
    return run(t, script)
  }
  t.deepEqual(found('.git/index', 'model.pt'), ['model.pt'])
  t.deepEqual(found('.git/index', '.git/refs/heads/main'), ['.git/index', '.git/refs/heads/main'])
})
