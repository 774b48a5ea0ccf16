import test from 'ava'
import { GangPhase } from '../../../../protocol/provider/gang-phases.ts'
import { handover, type HandoverParts } from './handover.ts'

const STEP_MS = 5_000
const DEADLINE_MS = 120_000

/** How long a node with a deadline keeps a result that its requester downloads for `downloadMs`, and then no more. */
async function waitedMs(downloadMs: number): Promise<{ ms: number; events: unknown[] }> {
  const events: unknown[] = []
  let nowMs = -STEP_MS
  const gang = { phase: GangPhase.serving, started: {}, acked: [], commit: { job: 'j-1' }, requester: 'anna' }
  const parts = {
    interpreter: { state: { provider: { table: { gangs: { 'j-1/1': gang }, leases: {} } } } },
    clock: { monoMs: () => (nowMs += STEP_MS) },
    bulk: {
      get sentBytes(): number {
        return Math.min(nowMs, downloadMs)
      }
    },
    storages: { sentBytes: 0 },
    saved: { sentBytes: 0 },
    events: { emit: (event: unknown) => events.push(event) }
  }
  await handover(parts as unknown as HandoverParts, AbortSignal.timeout(60_000), () => DEADLINE_MS)
  return { ms: nowMs, events }
}

test('a node with a deadline gives up on its requester after 20 s of silence, and reports the job', async (t) => {
  const events = [{ event: 'handover:incomplete', job: 'j-1' }]
  t.deepEqual(await waitedMs(0), { ms: 20_000 + STEP_MS, events })
  t.deepEqual(await waitedMs(70_000), { ms: 90_000 + STEP_MS, events })
})
