import { globSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setImmediate as yieldToEventLoop } from 'node:timers/promises'
import test from 'ava'
import { ensureOptuna } from './environment.ts'

/** Plays a Python: it describes itself, and when it shall make an environment, it makes a temporary folder and never ends. */
const PYTHON = `#!/bin/sh
if [ "$2" = -c ]; then
  echo '{"executable":"'"$0"'","basePrefix":"/","version":"3.12.0","minor":"3.12","arch":"none","venv":true}'
else
  mkdir "$TMPDIR/pip-unpack" && exec sleep 600
fi
`

test('a build that is cancelled leaves nothing behind', async (t) => {
  const dataDir = mkdtempSync(join(tmpdir(), 'swarm-optuna-'))
  t.teardown(() => rmSync(dataDir, { recursive: true, force: true }))
  const python = join(dataDir, 'python')
  writeFileSync(python, PYTHON, { mode: 0o755 })
  const needed = new AbortController()
  const made = ensureOptuna({ dataDir, python, onProgress: () => {}, signal: needed.signal })
  const building = (pattern = ''): string[] => globSync(join(dataDir, 'environments', '.building-*', pattern))
  while (building('pip-unpack').length === 0) await yieldToEventLoop()
  needed.abort(new Error('stopped'))
  await t.throwsAsync(made, { message: 'stopped' })
  t.deepEqual(building(), [])
})
