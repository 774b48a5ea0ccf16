import { mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import test from 'ava'
import { createAdaptiveFileCall } from './file-calls.ts'

const CALLS = 200

for (const { disk, callMs, minYields, maxYields } of [
  { disk: 'a fast disk, now and then', callMs: 0.2, minYields: 4, maxYields: 15 },
  { disk: 'a slow disk, after most calls', callMs: 2, minYields: CALLS / 2, maxYields: Infinity }
])
  test(`other work gets a turn on ${disk}`, async (t) => {
    const base = mkdtempSync(join(tmpdir(), 'swarm-calls-'))
    t.teardown(() => rmSync(base, { recursive: true }))
    let nowMs = 0
    const call = createAdaptiveFileCall(() => (nowMs += callMs))
    const file = join(base, 'file')
    const fd = await call('open', file, 'wx')
    let yields = 0
    for (let at = 0; at < CALLS; ) {
      // A tick runs only when the chain of promises has to wait.
      let hasWaited = false
      process.nextTick(() => (hasWaited = true))
      at += await call('writev', fd, [Buffer.of(at)], at)
      yields += Number(hasWaited)
    }
    await call('close', fd)
    t.true(yields >= minYields && yields <= maxYields, `${yields} yields`)
    t.deepEqual([...readFileSync(file)], [...Array(CALLS).keys()])
    await t.throwsAsync(call('open', file, 'wx'), { code: 'EEXIST' })
  })

test('calls that start together on a slow disk do not all block', async (t) => {
  let clockReadings = 0
  const call = createAdaptiveFileCall(() => 50 * clockReadings++)
  await Promise.all(Array.from({ length: CALLS }, async () => await call('stat', tmpdir(), { bigint: true })))
  // Each call reads the clock twice for its pause, and twice more if it blocks.
  t.true(clockReadings < 2.2 * CALLS, `${clockReadings} readings`)
})
