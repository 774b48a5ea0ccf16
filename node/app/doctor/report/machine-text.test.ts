import test from 'ava'
import { resolveConfig } from '../../../core/config/index.ts'
import { machineText } from './machine-text.ts'

const context = { ...resolveConfig({ flags: { dataDir: "/srv/O'Neil (lab)/swarm", python: 'jane/python' } }), env: {} }

test("paths of people go, and those of the system's devices and libraries stay", (t) => {
  const cases = {
    "Python 3.12 in /srv/O'Neil (lab)/swarm/environments/a": 'Python 3.12 in PATH',
    'cannot open /mnt/Jane Doe/lib.so: no such file': 'cannot open PATH: no such file',
    "spawn '/usr/local/jane/python' failed": "spawn 'PATH' failed",
    'GPU 0: /dev/nvidia0 cannot be opened': 'GPU 0: /dev/nvidia0 cannot be opened',
    '/usr/lib/x86_64-linux-gnu/libcuda.so.1': '/usr/lib/x86_64-linux-gnu/libcuda.so.1',
    'jane/python: not found': 'PATH: not found',
    'Debian GNU/Linux 13': 'Debian GNU/Linux 13'
  }
  for (const [text, shown] of Object.entries(cases)) t.is(machineText(text, context), shown)
})
