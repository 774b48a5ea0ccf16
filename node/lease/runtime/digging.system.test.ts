/** Results that are larger than the room that is left beside them, on a small disk that the test mounts for itself. */
import { execFile } from 'node:child_process'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'
import test from 'ava'
import { unavailableReason } from '../../machine/privileged/_lab.ts'
import { programSource } from './programs.ts'

const PACKAGE = fileURLToPath(new URL('../../python', import.meta.url))
const missing = await unavailableReason()
const real = missing === '' ? test : test.skip

/** Packs a file of 100 MB on a disk of 150 MB, twice, and says after each time what came and what is left on the disk. */
const HARNESS = `
import hashlib, json, os, subprocess, sys, tarfile
base, package, packer = sys.argv[1:]
folders = {name: os.path.join(base, name) for name in ("output", "work", "sent", "layer", "tmp")}
for folder in folders.values(): os.mkdir(folder)
model = folders["output"] + "/model.bin"
block = os.urandom(1 << 20)
with open(model, "wb") as file:
    for _ in range(100): file.write(block)
want = hashlib.sha256(block * 100).hexdigest()
given = {"package": package, **folders, "withoutWork": "", "maxBytes": 1 << 30, "maxEntries": 1000}
for _ in range(2):
    run = subprocess.Popen([sys.executable, "-I", "-B", "-c", packer, json.dumps(given)], stdout=subprocess.PIPE)
    got = {}
    with tarfile.open(fileobj=run.stdout, mode="r|") as archive:
        for entry in archive:
            data = archive.extractfile(entry)
            if entry.name == "model.bin": got["isWhole"] = hashlib.sha256(data.read()).hexdigest() == want
            if entry.name == "swarm-lost.txt": got["lost"] = data.read().decode()
    run.wait()
    got["mibOnDisk"] = os.stat(model).st_blocks * 512 >> 20
    print(json.dumps(got))
`

real(
  `[needs root${missing === '' ? '' : `: ${missing}`}] a result gives its room on a full disk back while it is sent, and is called lost if that has to begin anew`,
  async (t) => {
    const dir = mkdtempSync(join(tmpdir(), 'swarm-digging-'))
    t.teardown(() => rmSync(dir, { recursive: true }))
    // The mount ends with the process, whose mount namespace is its own.
    const script = 'mount -t tmpfs -o size=150m none "$1" && exec python3 -c "$2" "$1" "$3" "$4"'
    const args = ['--mount', 'sh', '-c', script, 'sh', dir, HARNESS, PACKAGE, programSource('pack.py')]
    const { stdout } = await promisify(execFile)('unshare', args)
    const [first, second] = stdout
      .trim()
      .split('\n')
      .map((line) => JSON.parse(line))
    t.like(first, { isWhole: true, mibOnDisk: 0 })
    t.is(first.lost, undefined)
    t.is(second.isWhole, undefined)
    t.regex(second.lost, /^model\.bin: the provider's disk filled up during the transfer$/m)
  }
)
