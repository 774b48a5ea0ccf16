import { mkdirSync, mkdtempSync, rmSync, truncateSync, utimesSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import test, { type ExecutionContext } from 'ava'
import { resolveConfig } from '../../core/config/index.ts'
import { recordStartOutcome } from '../../core/disk/failed-start.ts'
import { statusOf } from '../http/_samples.ts'
import { powerSmi } from '../../machine/privileged/_power-smi.ts'
import { PowerLimits } from '../../machine/privileged/gpu/power.ts'
import { openStore } from '../../core/store/store.ts'
import { clock } from './basics.ts'
import type { CheckContext } from './check.ts'
import { lastRun, logs, offer, powerLimits } from './life.ts'

function setUp(t: ExecutionContext, flags: Record<string, unknown> = {}) {
  const dataDir = mkdtempSync(join(tmpdir(), 'swarm-life-'))
  t.teardown(() => rmSync(dataDir, { recursive: true, force: true }))
  const context: CheckContext = {
    ...resolveConfig({ env: {}, flags: { dataDir, ...flags } }),
    env: {},
    nodeRuns: false
  }
  return { dataDir, context }
}

test('a node that was killed is found by what it left', async (t) => {
  const { dataDir, context } = setUp(t)
  t.like(await lastRun.run(context), [{ severity: 'ok' }])
  writeFileSync(join(dataDir, 'store.pid'), '1')
  mkdirSync(join(dataDir, 'host', 'records'), { recursive: true })
  writeFileSync(join(dataDir, 'host', 'records', 'a.json'), '')
  const [finding] = await lastRun.run(context)
  t.regex(finding?.text ?? '', /was killed and left processes and networks behind/)
  t.regex(finding?.fix ?? '', /start --detach$/)
})

test('a process that holds the store and does not answer is named', async (t) => {
  const { dataDir, context } = setUp(t)
  const store = await openStore({ dir: dataDir })
  const [finding] = await lastRun.run(context)
  await store.close()
  t.like(finding, { severity: 'error', fix: `kill ${process.pid}   (if that fails: kill -9 ${process.pid})` })
})

test('a machine that shall be offered and is not gets the reason and a command', async (t) => {
  const { dataDir, context } = setUp(t)
  t.like(await offer.run(context), [{ severity: 'ok' }])
  writeFileSync(join(dataDir, 'identity.key'), '')
  t.regex((await offer.run(context))[0]?.fix ?? '', /start --detach .*service install/)
  const status = statusOf()
  status.provider.settings.offering = false
  status.provider.notOffered = 'only 20 MiB are free'
  const [finding] = await offer.run({ ...context, status })
  t.regex(finding?.text ?? '', /only 20 MiB are free/)
  t.regex(finding?.fix ?? '', /provider set --offer/)
  t.like(await offer.run(setUp(t, { offer: false }).context), [{ severity: 'ok' }])
})

test('logs that have grown are a warning with the command that empties them', async (t) => {
  const { dataDir, context } = setUp(t)
  const file = join(dataDir, 'node.log')
  writeFileSync(file, '')
  truncateSync(file, 100 * 2 ** 20)
  t.like(await logs.run(context), [{ severity: 'warning', fix: `truncate -s 0 ${file}` }])
})

test('a clock that differs from that of the peers is an error with the command that sets it', async (t) => {
  const status = { ...statusOf(), clock: { verdict: 'own' as const, aheadMs: 3_600_000, compared: 3, peers: [] } }
  const [finding] = await clock.run({ ...setUp(t).context, status })
  t.like(finding, { severity: 'error', fix: 'sudo timedatectl set-ntp true' })
  t.regex(finding?.text ?? '', /3600 s ahead of the time of 3 peers/)
})

test('a clock that was set back is seen from the last event, also if no node runs', async (t) => {
  const { dataDir, context } = setUp(t)
  const file = join(dataDir, 'events.ndjson')
  writeFileSync(file, '')
  const later = new Date(Date.now() + 3_600_000)
  utimesSync(file, later, later)
  const [finding] = await clock.run(context)
  t.is(finding?.severity, 'error')
  t.regex(finding?.text ?? '', /60 min later/)
})

test('a pause and the end of the hours are no faults', async (t) => {
  const { context } = setUp(t)
  const status = statusOf()
  status.provider = {
    ...status.provider,
    settings: { ...status.provider.settings, offering: false },
    notOffered: 'paused until 18:00',
    closed: { by: 'pause', untilAt: 1 }
  }
  t.deepEqual(await offer.run({ ...context, status }), [
    { severity: 'ok', text: 'not now: paused until 18:00', fix: '' }
  ])
})

test('a power limit that a killed node left is named with the command that gives back the earlier one', async (t) => {
  const { dataDir, context } = setUp(t)
  t.deepEqual(await powerLimits.run(context), [])
  const { smi, limitOf } = powerSmi(t, { 'GPU-a': 400 })
  await new PowerLimits(join(dataDir, 'host'), smi).limit('one', [{ gpu: 'GPU-a', watts: 250 }])
  t.is(limitOf('GPU-a'), 250)
  t.like(await powerLimits.run(context), [{ severity: 'warning', fix: 'sudo nvidia-smi -i GPU-a -pl 400' }])
  t.deepEqual(await powerLimits.run({ ...context, nodeRuns: true }), [], 'a job runs there')
})

test('the error of the last start is shown until a start succeeds', async (t) => {
  const { dataDir, context } = setUp(t)
  mkdirSync(join(dataDir, 'store'))
  writeFileSync(join(dataDir, 'store', '000003.log'), '')
  await t.throwsAsync(recordStartOutcome(dataDir, openStore({ dir: dataDir })))
  const [finding] = await lastRun.run(context)
  t.is(finding?.severity, 'error')
  t.regex(finding?.text ?? '', /^its last start failed: the database in \S+\/store is damaged/)
  t.like(await offer.run(context), [{ severity: 'warning', fix: '' }])
  await t.throwsAsync(recordStartOutcome(dataDir, Promise.reject(new Error('the port is in use'))))
  t.like(await lastRun.run(context), [{ severity: 'warning' }])
  await recordStartOutcome(dataDir, Promise.resolve())
  t.like(await lastRun.run(context), [{ severity: 'ok' }])
})

test('a machine that serves only its owner is not called offered', async (t) => {
  const { context } = setUp(t)
  const status = statusOf()
  const textFor = async (...allow: string[]): Promise<string | undefined> => {
    status.provider.settings.allow = [status.peer, ...allow]
    return (await offer.run({ ...context, status }))[0]?.text
  }
  t.is(await textFor('me'), 'no, as configured (--allow me)')
  t.is(await textFor('me', 'another'), 'yes')
  t.is(await textFor(), 'yes')
  status.provider.isOwnerOnly = true
  t.like(await offer.run({ ...context, status }), [{ severity: 'warning', fix: 'swarm friend confirm' }])
})
