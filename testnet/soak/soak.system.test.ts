/** A short round of `npm run soak`, with the faults that have broken most. Both stop their node, too. */
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { NEEDS, test as it } from '../local/_stage.ts'
import { soak } from './soak.ts'

const SEED = 7

it(`${NEEDS} nodes with a year's history keep every job through a pull and a full disk`, async (t) => {
  t.timeout(1_200_000)
  const dir = mkdtempSync(join(tmpdir(), `swarm-soak-${process.pid}-`))
  const startMs = performance.now()
  let logs = ''
  t.log(`seed ${SEED}`)
  try {
    const report = await soak({
      dir,
      seed: SEED,
      durationMs: 5_000,
      history: 500,
      faults: ['pull', 'full-disk'],
      // The host of a virtual machine can be busy too, which nobody counts. A node that hangs is later still.
      lateAfterMs: 5_000,
      onProgress: (line) => t.log(`${Math.round((performance.now() - startMs) / 1000)} s: ${line}`),
      signal: new AbortController().signal
    })
    logs = report.logs
    t.deepEqual(report.findings, [], `the logs of all nodes are in ${logs}`)
    t.true(report.jobs.ended > 0)
  } finally {
    if (logs === '') rmSync(dir, { recursive: true, force: true })
  }
})
