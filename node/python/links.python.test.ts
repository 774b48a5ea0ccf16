import { mkdtempSync, readlinkSync, rmSync, symlinkSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import test from 'ava'
import { execa } from 'execa'

const SEND = `import json, os
from unittest.mock import Mock
from _swarm_saving.member import Member
from _swarm_saving.uploads import Uploads
uploads = Uploads(Member(1, 0, True, 1, 0))
uploads.put("latest", Mock(marks={"latest": Mock(mtime_ns=0)}, links={"latest": os.readlink("latest")}), None, False)
print(json.dumps(uploads.entries["latest"]))`

const RECEIVE = `import json, os
from _swarm_saving.restore import restore
restore({"restored": json.loads(input())}, {}, os.path.abspath, False)`

for (const [from, to] of [
  ['/a', '/b'],
  ['/a', ''],
  ['', '/b']
] as const)
  test(`an absolute link follows a checkpoint from the root '${from}' to '${to}'`, async (t) => {
    const cwd = mkdtempSync(join(tmpdir(), 'links-'))
    t.teardown(() => rmSync(cwd, { recursive: true }))
    symlinkSync(`${from}/work/step-2`, join(cwd, 'latest'))
    const python = async (code: string, SWARM_ROOT: string, input = ''): Promise<string> =>
      (await execa('python3', ['-SBc', code], { cwd, input, env: { PYTHONPATH: import.meta.dirname, SWARM_ROOT } }))
        .stdout
    await python(RECEIVE, to, await python(SEND, from))
    t.is(readlinkSync(join(cwd, 'restored')), `${to}/work/step-2`)
  })
