import test from 'ava'
import { resolveConfig } from '../../../core/config/index.ts'
import { redactMachineText } from './machine-text.ts'

const context = { ...resolveConfig({ flags: { dataDir: "/srv/O'Neil (lab)/swarm", python: 'jane/python' } }), env: {} }

test("paths of people go, and those of the system's devices and libraries stay", (t) => {
  const cases = {
    "Python 3.12 in /srv/O'Neil (lab)/swarm/environments/a": 'Python 3.12 in PATH',
    'cannot open /mnt/Jane Doe/lib.so: no such file': 'cannot open PATH: no such file',
    "spawn '/usr/local/jane/python' failed": "spawn 'PATH' failed",
    'GPU 0: /dev/nvidia0 cannot be opened': 'GPU 0: /dev/nvidia0 cannot be opened',
    '/usr/lib/x86_64-linux-gnu/libcuda.so.1': '/usr/lib/x86_64-linux-gnu/libcuda.so.1',
    'no route to 192.0.2.7:80 or 2001:db8::7': 'no route to ADDRESS:80 or ADDRESS',
    'Linux 5.15.167.4-microsoft, 580.65.06, PCI 0000:17:00.0':
      'Linux 5.15.167.4-microsoft, 580.65.06, PCI 0000:17:00.0',
    'jane/python: not found': 'PATH: not found',
    'Debian GNU/Linux 13': 'Debian GNU/Linux 13'
  }
  for (const [text, shown] of Object.entries(cases)) t.is(redactMachineText(text, context), shown)
})

test("the driver's paths and amounts of memory stay, also beside a path that goes", (t) => {
  const kept = [
    '/usr/lib/x86_64-linux-gnu/nvidia/current/libcuda.so.1 cannot be loaded',
    '/proc/driver/nvidia/version says 535.104.05 but the library is 550.54',
    'sudo chgrp video /dev/nvidia0 && sudo chmod 660 /dev/nvidia0',
    '0 MiB / 24576 MiB'
  ]
  for (const text of kept) {
    t.is(redactMachineText(text, context), text)
    t.is(redactMachineText(`${text} in /mnt/Jane Doe/run`, context), `${text} in PATH`)
  }
  for (const path of ['/usr/lib/nvidia/jane/libcuda.so', '/usr/lib/Jane Doe/lib.so', '/mnt/jane / 2/lib.so'])
    t.is(redactMachineText(path, context), 'PATH')
})
