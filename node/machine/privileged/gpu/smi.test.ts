import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { install } from '@sinonjs/fake-timers'
import test from 'ava'
import { runSmi } from './smi.ts'

test.serial('a tool of the driver that hangs and cannot be killed is given up after a minute', async (t) => {
  const folder = mkdtempSync(join(tmpdir(), 'swarm-smi-'))
  t.teardown(() => rmSync(folder, { recursive: true }))
  // It ends with its folder.
  writeFileSync(join(folder, 'nvidia-smi'), '#!/bin/sh\nwhile [ -e "$0" ]; do /bin/sleep 0.1; done\n', { mode: 0o755 })
  const clock = install({ toFake: ['setTimeout', 'clearTimeout'] })
  const answer = runSmi('nvidia-smi', ['-L'], folder)
  clock.tick(61_000)
  clock.uninstall()
  t.deepEqual(await answer, { code: undefined, stdout: '', text: '' })
})
