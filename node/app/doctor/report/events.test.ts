import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import test from 'ava'
import { recentEvents } from './events.ts'

test('routine messages do not push a failure or a refusal out of the report', async (t) => {
  const dir = mkdtempSync(join(tmpdir(), 'swarm-report-events-'))
  t.teardown(() => rmSync(dir, { recursive: true }))
  const routine = Array.from({ length: 400 }, () => ({ event: 'message:sent' }))
  const events = [{ event: 'job:ended' }, { event: 'message:sent', code: 'busy' }, ...routine]
  const file = join(dir, 'events.ndjson')
  writeFileSync(file, events.map((one) => JSON.stringify({ t: 1, ...one })).join('\n'))
  t.deepEqual(
    (await recentEvents(file)).map(({ event }) => event),
    ['job:ended', 'message:sent']
  )
})
