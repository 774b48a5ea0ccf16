import { tmpdir } from 'node:os'
import { join } from 'node:path'
import test from 'ava'
import { loadConfig } from '../../core/config/index.ts'
import { confinementBlocker } from './confinable.ts'

const dataDir = join(tmpdir(), `swarm-never-started-${process.pid}`)

for (const [flag, settings] of Object.entries({
  '--notify': { notify: 'desktop' },
  '--pool': { pool: `${dataDir}.json` },
  '--event-log': { eventLog: `${dataDir}.ndjson` },
  '--api-socket': { apiSocket: join(dataDir, 'run', 'api.sock') }
}))
  test(`a value of ${flag} that cannot work confined is named`, async (t) => {
    t.regex((await confinementBlocker(loadConfig({ dataDir, ...settings }, {}).config)) ?? '', new RegExp(flag))
  })
