import { execFileSync } from 'node:child_process'
import ava from 'ava'

const test = process.platform === 'linux' ? ava : ava.skip

const PROGRAM = `import pathlib, tempfile
from _swarm_files import digging, volumes
with tempfile.TemporaryDirectory() as root:
    volumes.mount_points = lambda: {root + "/volume"}
    for name in "volume", "output":
        file = pathlib.Path(root, name, "model")
        file.parent.mkdir()
        file.write_bytes(b"x")
        with digging.Digger(str(file.parent)).open(str(file), (0, 0), 1 << 60) as dig: dig(0, 1)
        print(file.read_bytes().hex())`

test('[needs Linux] packing results on a full disk leaves the files of volumes intact', (t) => {
  t.is(execFileSync('python3', ['-B', '-c', PROGRAM], { cwd: import.meta.dirname, encoding: 'utf8' }), '78\n00\n')
})
