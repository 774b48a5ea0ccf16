/** The lead's files from another member, with the real pyarrow. Each of the two has a root of its own. */
import { mkdtempSync, realpathSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import test, { type ExecutionContext } from 'ava'
import { execa } from 'execa'
import { DOWNLOAD_MS, downloadPackages } from '../../lease/environment/_downloads.ts'

const SERVER = `
import socket, sys, threading
from _swarm_lead import server
listener = socket.create_server(("127.0.0.1", 0))
threading.Thread(target=server.accept_all, args=(listener,), daemon=True).start()
print("127.0.0.1:%d" % listener.getsockname()[1], flush=True)
sys.stdin.read()
`

const START = `
import os, pickle, subprocess, sys
from pathlib import Path
MEMBER = Path(os.environ["SWARM_ROOT"])
LEAD = MEMBER.with_name("lead")
def write(path, text):
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text(text)
for root in LEAD, MEMBER:
    write(root / "ray/token", "secret")
    (root / "work").mkdir()
server = subprocess.Popen([sys.executable, "-c", ${JSON.stringify(SERVER)}], stdin=-1, stdout=-1, env={**os.environ, "SWARM_ROOT": str(LEAD)})
write(MEMBER / "ray/.lead-files", server.stdout.readline().decode().strip())
os.chdir(MEMBER / "work")
import _swarm_lead, pyarrow
from pyarrow import fs
_swarm_lead.install(fs)
files = getattr(fs, _swarm_lead.ATTRIBUTE)
def put(path, data, through=files):
    with through.open_output_stream(str(path)) as file:
        file.write(data)
def failure(call):
    try:
        call()
    except OSError as error:
        return str(error).replace(str(LEAD), "")
`

async function linesOf(t: ExecutionContext, program: string): Promise<string[]> {
  t.timeout(DOWNLOAD_MS)
  const folder = realpathSync(mkdtempSync(join(tmpdir(), 'swarm-lead-')))
  t.teardown(() => rmSync(folder, { recursive: true }))
  const PYTHONPATH = `${await downloadPackages(['pyarrow'])}:${join(import.meta.dirname, '..')}`
  const env = { PYTHONPATH, SWARM_ROOT: join(folder, 'member'), PYTHONDONTWRITEBYTECODE: '1' }
  return (await execa('python3', ['-c', START + program], { env, timeout: 120_000 })).stdout.split('\n')
}

test("random calls have the results of pyarrow's local file system", async (t) => {
  const seed = Number(process.env['SEED'] ?? 1)
  t.log(`seed ${seed}`)
  const program = `
import random
def play(files, top):
    rng = random.Random(${seed})
    def append(path, data):
        with files.open_append_stream(path) as file:
            file.write(data)
    shown = lambda info: (info.path[len(top):], info.type, info.size)
    for _ in range(3000):
        folder, other = (top + rng.choice(["/a", "/b c", "/a/é"]) for _ in range(2))
        path, target = (each + rng.choice(["/x", "/y.txt"]) for each in (folder, other))
        data, flag = rng.randbytes(rng.choices([0, 100, 2_500_000], [10, 40, 1])[0]), rng.random() < 0.5
        call = rng.choice([
            *[lambda: put(path, data, files), lambda: files.create_dir(folder, recursive=flag)] * 3,
            lambda: append(path, data),
            lambda: hash(files.open_input_stream(path).read()),
            lambda: files.open_input_file(path).read_at(70, 50),
            lambda: [shown(info) for info in files.get_file_info([path, folder])],
            lambda: sorted(map(shown, files.get_file_info(fs.FileSelector(folder, flag, not flag)))),
            lambda: files.move(path, target),
            lambda: files.copy_file(path, target),
            lambda: files.delete_file(path),
            lambda: files.delete_dir(folder),
            lambda: files.delete_dir_contents(folder, missing_dir_ok=flag),
        ])
        try:
            yield call()
        except OSError as error:
            yield type(error)
(MEMBER / "local").mkdir()
pairs = zip(play(files, str(LEAD / "work")), play(fs.LocalFileSystem(), str(MEMBER / "local")))
print([pair for pair in pairs if pair[0] != pair[1]][:3], os.listdir())
`
  t.deepEqual(await linesOf(t, program), ['[] []'])
})

test("a member reads its own copy of a dataset or an equal file, and otherwise the lead's", async (t) => {
  const program = `
for root, text in (LEAD, "new"), (MEMBER, "old"):
    write(root / "work/equal", "same")
    write(root / "work/changed", text)
    os.utime(root / "work/changed", (1, 1))
    write(root / "data/set", text)
write(MEMBER / "work/own", "own")
for path in "work/equal", "work/changed", "data/set", "work/own":
    file = files.handler.open_input_file(str(LEAD / path))
    print(file.read().decode(), "remote" if isinstance(file, pyarrow.PythonFile) else "local")
`
  t.deepEqual(await linesOf(t, program), ['same local', 'new remote', 'old local', 'own local'])
})

test('a member sees what its tasks wrote last, and no upload that the lead has deleted', async (t) => {
  const program = `
sys.stderr = sys.stdout
for folder in LEAD / "work", MEMBER / "work", MEMBER / "sent":
    for name in "deleted", "rewritten":
        write(folder / "in" / name, "uploaded")
        os.utime(folder / "in" / name, (1, 1))
(LEAD / "work/in/deleted").unlink()
for name in "added", "rewritten", "replaced":
    write(MEMBER / "work/in" / name, "task")
put("in/replaced", b"ray")
for info in sorted(files.get_file_info(fs.FileSelector("in")), key=lambda info: info.path):
    print(info.path, info.size, files.open_input_file(info.path).read().decode())
print(files.get_file_info("in/deleted").type.name, failure(lambda: files.open_input_file("in/deleted")) is not None)
`
  t.deepEqual(await linesOf(t, program), [
    'swarm: in differs between providers, since a task wrote there without Ray. See --shared.',
    'in/added 4 task',
    'in/replaced 3 ray',
    'in/rewritten 4 task',
    'NotFound True'
  ])
})

test('writes to $SWARM_OUTPUT stay on the member, except in an experiment', async (t) => {
  const program = `
write(LEAD / "ray/output/run/.validate_storage_marker", "")
files.create_dir(str(LEAD / "ray/output/run/trial"))
for path in "ray/output/table/part", "ray/output/run/trial/model":
    put(LEAD / path, b"x")
    print(*[root.name for root in (LEAD, MEMBER) if (root / path).exists()])
`
  t.deepEqual(await linesOf(t, program), ['member', 'lead'])
})

const onLinux = process.platform === 'linux' ? test : test.skip

onLinux('[needs Linux] a full disk and a lost lead fail the write, also in copy_files', async (t) => {
  const program = `
(LEAD / "work/saved").mkdir()
(LEAD / "work/saved/model").symlink_to("/dev/full")
write(MEMBER / "tmp/model", "weights")
print(failure(lambda: put("saved/model", bytes(5_000_000))))
print(failure(lambda: fs.copy_files(str(MEMBER / "tmp"), "saved", destination_filesystem=files)))
print(failure(lambda: put("fine", b"x")))
file = files.open_output_stream("cut")
file.write(b"x")
server.kill()
server.wait()
print(failure(file.close) is not None, failure(lambda: put("later", b"x")).partition(":")[0])
`
  const full = "[Errno 28] No space left on device on the job's lead"
  t.deepEqual(await linesOf(t, program), [full, full, 'None', "True cannot reach the files of the job's lead"])
})

test("the server refuses a client without the job's token", async (t) => {
  const program = `
write(MEMBER / "ray/token", "another")
print(failure(lambda: put("file", b"x")) is not None, os.listdir(LEAD / "work"))
`
  t.deepEqual(await linesOf(t, program), ['True []'])
})

test('a pickle means the lead on a member, and local files without Swarm', async (t) => {
  const program = `
import copy
load = "import pickle, sys; print(pickle.load(sys.stdin.buffer).type_name, '_swarm_lead' in sys.modules)"
subprocess.run([sys.executable, "-c", load], input=pickle.dumps(files))
print(*[pickle.loads(pickle.dumps(each)).type_name for each in (files, fs.LocalFileSystem())])
print(copy.copy(files).type_name, copy.deepcopy(files).type_name)
print(isinstance(files, fs.FileSystem), fs.FileSystem.from_uri("/a")[0].type_name)
`
  t.deepEqual(await linesOf(t, program), ['local False', 'py::lead local', 'py::lead py::lead', 'True local'])
})
