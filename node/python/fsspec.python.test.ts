/**
 * Tests the run's storage as a file system (`swarm/_fsspec.py`). fsspec, pyarrow and Ray Train are doubles, and the
 * storage and its job API are real.
 */
import { execFile } from 'node:child_process'
import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { promisify } from 'node:util'
import test, { type ExecutionContext } from 'ava'
import { systemClock } from '../core/clock.ts'
import { openJobApi } from '../files/job-api/_listener.ts'
import { PrimaryStorage } from '../files/storage/primary.ts'
import { storageRoute } from '../files/storage/storage-route.ts'
import { DiskStore } from '../files/storage/disk-store.ts'

const PACKAGE = import.meta.dirname
const MAX_BYTES = 20_000_000

/**
 * Doubles of the parts of the packages that are used. Like that of pyarrow, `copy_files` ignores errors when it closes
 * a file.
 */
const DOUBLES = `
import contextlib, sys, types
def module(name, **names):
    sys.modules[name] = made = types.ModuleType(name)
    vars(made).update(names)
    parent, _, last = name.rpartition(".")
    if parent:
        setattr(sys.modules[parent], last, made)
class File:
    def __init__(self, fs, path, mode, block_size):
        self.path, self.size = path, fs.info(path)["size"]
def copy_files(source, destination, destination_filesystem):
    for name, data in source.items():
        file = destination_filesystem._open(f"{destination}/{name}", "wb")
        file.write(data)
        with contextlib.suppress(OSError):
            file.close()
config = lambda **settings: settings
module("fsspec")
module("fsspec.spec", AbstractBufferedFile=File, AbstractFileSystem=object)
module("pyarrow")
module("pyarrow.fs", copy_files=copy_files, FSSpecHandler=id, PyFileSystem=id)
module("ray")
module("ray.train", CheckpointConfig=config, FailureConfig=config, RunConfig=config)
import pyarrow.fs, swarm
from swarm import storage
module("swarm._ray_train", MetricsCallback=object)
files = storage.filesystem()
`

async function run(t: ExecutionContext, program: string): Promise<string> {
  const home = await mkdtemp(join(tmpdir(), 'swarm-fsspec-'))
  const store = await DiskStore.open(join(home, 'store'))
  const replicas = { apply: async () => false, replicate: async () => false, sendRestored: async () => {} }
  const restored = Promise.resolve()
  const fetch = async () => {}
  const storage = new PrimaryStorage({ store, replicas, clock: systemClock, maxBytes: MAX_BYTES, restored, fetch })
  const { jobApi, url } = await openJobApi(t)
  jobApi.add(storageRoute(async () => storage))
  const env = { ...process.env, HOME: home, SWARM_STORAGE: `${url}/storage`, PYTHONPATH: PACKAGE }
  try {
    const argv = ['-S', '-B', '-c', DOUBLES + program]
    return (await promisify(execFile)('python3', argv, { env })).stdout.trim()
  } finally {
    await store.close()
    await rm(home, { recursive: true })
  }
}

test('if the storage refuses a file, copy_files raises the error, so that Ray Train notices lost checkpoints', async (t) => {
  const program = `
def keep(name, size):
    try:
        pyarrow.fs.copy_files({"model.pt": bytes(size), "step": b"7"}, name, destination_filesystem=files)
        print("kept", name)
    except storage.StorageError as error:
        print(error)
keep("run/1", 15_000_000)
keep("run/2", 15_000_000)
keep("run/3", 100)
`
  t.regex(await run(t, program), /^kept run\/1\nPUT run\/2\/model.pt: the storage is full: .*\nkept run\/3$/)
})

test('a Ray Train run keeps its last two checkpoints by default', async (t) => {
  const program = `
print(swarm.train.run_config("run")["checkpoint_config"])
print(swarm.train.run_config("run", checkpoint_config="own")["checkpoint_config"])
`
  t.is(await run(t, program), `{'num_to_keep': 2}\nown`)
})

test('a file that was written only in part does not replace the old one', async (t) => {
  const program = `
import resource
storage.put("model.pt", b"whole")
resource.setrlimit(resource.RLIMIT_FSIZE, (10_000_000, 10_000_000))
file = files._open("model.pt", "wb")
file.write(bytes(9_000_000))
try:
    file.write(bytes(9_000_000))
except OSError as error:
    print(error.strerror)
del file
print(storage.get("model.pt")[:9])
`
  t.is(await run(t, program), `File too large\nb'whole'`)
})

test('a large file is buffered in the home folder, because /tmp of a sandbox is memory', async (t) => {
  const program = `
import tempfile
tempfile.tempdir = "/proc/none"
with files._open("model.pt", "wb") as file:
    file.write(bytes(9_000_000))
files.cp_file("model.pt", "copy.pt")
print(storage.info("copy.pt")["size"])
`
  t.is(await run(t, program), '9000000')
})

test('reading a file that is replaced meanwhile is an error, and never returns parts of both', async (t) => {
  const program = `
def read(path, *texts):
    storage.put(path, "old text")
    file = files._open(path)
    try:
        for at, text in enumerate(texts):
            storage.put(path, text)
            print(file._fetch_range(4 * at, 4 * at + 4))
    except storage.StorageError as error:
        print(error)
read("same", "old text", "old text")
read("other", "old text", "new text")
read("longer", "a longer text")
`
  const replaced = (path: string): string => `${path} was replaced while it was read; open it again`
  t.is(await run(t, program), `b'old '\nb'text'\nb'old '\n${replaced('other')}\n${replaced('longer')}`)
})
