import { mkdtempSync, readlinkSync, rmSync, symlinkSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import test from 'ava'
import { execa } from 'execa'

const SEND = `import json, os
from unittest.mock import Mock
from _swarm_saving.member import Member
from _swarm_saving.uploads import Uploads
from _swarm_slurm import sync
uploads = Uploads(Member(1, 0, True, 1, 0))
uploads.put("latest", Mock(marks={"latest": Mock(mtime_ns=0)}, links={"latest": os.readlink("latest")}), None, False)
print(json.dumps([uploads.entries["latest"], sync.stamp("latest")]))`

const RECEIVE = `import json, os
from _swarm_saving.restore import restore
from _swarm_slurm import sync
from unittest.mock import Mock
entry, stamp = json.loads(input())
restore({"restored": entry}, {}, os.path.abspath, False)
sync.receive_changes(Mock(recv=[None, ("synced", None, stamp)].pop), ".", {})
assert sync.stamp("synced") == stamp`

for (const [from, to] of [
  ['/a', '/b'],
  ['/a', ''],
  ['', '/b']
] as const)
  test(`an absolute link follows a checkpoint or a Slurm step from the root '${from}' to '${to}'`, async (t) => {
    const cwd = mkdtempSync(join(tmpdir(), 'links-'))
    t.teardown(() => rmSync(cwd, { recursive: true }))
    symlinkSync(`${from}/work/step-2`, join(cwd, 'latest'))
    const python = async (code: string, SWARM_ROOT: string, input = ''): Promise<string> =>
      (await execa('python3', ['-SBc', code], { cwd, input, env: { PYTHONPATH: import.meta.dirname, SWARM_ROOT } }))
        .stdout
    await python(RECEIVE, to, await python(SEND, from))
    for (const name of ['restored', 'synced']) t.is(readlinkSync(join(cwd, name)), `${to}/work/step-2`)
  })
