/**
 * Silence alone does not end a job, whichever side loses its link. All rows share one outage.
 * `TEST_ROWS='cancel|two providers'` runs only the rows whose titles match.
 */
import { createHash } from 'node:crypto'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import ava, { type ExecutionContext } from 'ava'
import { isAlive, type ProcessId } from '../../node/machine/privileged/host/process-table.ts'
import { LOST_ALL_MS, STOP_MS } from '../../protocol/limits.ts'
import { signalProgram, waitForExit } from '../local/_processes.ts'
import { TIMEOUT_MS } from '../local/_running.ts'
import { NEEDS, Stage, test } from '../local/_stage.ts'
import type { NodePlan } from '../local/plan.ts'
import { setRate } from '../local/router.ts'

/** The nodes by index. The lab loses its uplink, the laptop its carrier, and one provider its power. */
const ONLINE = [0, 1]
const LAB = [2, 3]
const REBOOTED = 4
const LAPTOP = 5
const DESKTOP = 6

const SHORT_TERM_MS = 40_000
/** Outlasts the timeouts for a silent lead, and for one that is past its time limit. */
const OUTAGE_MS = Math.max(LOST_ALL_MS, SHORT_TERM_MS + STOP_MS) + 5000
/** Nodes dial as on a real LAN: only addresses in the subnet of an interface that has a carrier. */
const SETTINGS = { SWARM_PROFILE: 'public', SWARM_PUBLIC_DHT: 'false', SWARM_MAP_PORTS: 'false' }

/** Takes a step at each SIGUSR1, and ends after $STEPS of them. */
const PROGRAM = `
import hashlib, os, signal
signal.pthread_sigmask(signal.SIG_BLOCK, {signal.SIGUSR1})
print('ready', flush=True)
for step in range(int(os.environ['STEPS'])):
    signal.sigwait({signal.SIGUSR1})
    print('step', step + 1, flush=True)
with open(os.path.join(os.environ['SWARM_OUTPUT'], 'model.pt'), 'wb') as model:
    model.write(hashlib.shake_128().digest(int(os.environ['MODEL_BYTES'])))
`

interface Run {
  requester: NodePlan
  job: string
  lead: NodePlan
  program: ProcessId
  modelBytes: number
}

interface Row {
  title: string
  from: number
  on: number[]
  /** Each program takes one step when the outage begins. Default: 2. */
  steps?: number
  termMs?: number
  minNodes?: number
  modelBytes?: number
  before?: (run: Run) => Promise<unknown>
  /** Runs at the end of the outage. */
  meanwhile?: (run: Run) => Promise<unknown>
  expect: (t: ExecutionContext, run: Run) => Promise<void>
}

const ROWS: Row[] = [
  { title: 'requester offline, one provider: the job goes on', from: LAPTOP, on: [1], expect: expectToGoOn },
  { title: 'requester offline, two providers: the job goes on', from: LAPTOP, on: ONLINE, expect: expectToGoOn },
  { title: 'one provider offline: the job goes on', from: DESKTOP, on: [2], expect: expectToGoOn },
  { title: 'two providers offline: the job goes on', from: DESKTOP, on: LAB, expect: expectToGoOn },
  {
    title: 'a cancel during the outage reaches the provider afterwards',
    from: DESKTOP,
    on: [3],
    meanwhile: async ({ requester, job }) => await stage.swarm(requester, 'cancel', job),
    expect: async (t, { requester, job, lead, program }) => {
      t.is((await stage.waitForEnd(requester, job)).outcome?.cause, 'stopped')
      await stage.waitForJobEvent(lead, job, 'lease:ended')
      await waitForExit(program)
    }
  },
  {
    title: 'a provider that comes back without the job ends it',
    from: DESKTOP,
    on: [REBOOTED],
    expect: async (t, { requester, job }) => {
      const { outcome } = await stage.waitForEnd(requester, job)
      t.is(outcome?.cause, 'driver-lost')
      t.notRegex(outcome?.detail ?? '', /silent/)
    }
  },
  {
    title: 'a job that finished meanwhile succeeds, although the requester returns after its time limit',
    from: LAPTOP,
    on: [0],
    steps: 1,
    termMs: SHORT_TERM_MS,
    expect: async (t, run) => await expectSuccess(t, run, 'ready\nstep 1\n')
  },
  {
    title: 'a restartable job that finished meanwhile is not run again',
    from: LAPTOP,
    on: [1],
    steps: 1,
    minNodes: 1,
    expect: async (t, run) => await expectSuccess(t, run, 'ready\nstep 1\n')
  },
  {
    title: 'a download that the outage interrupts completes afterwards',
    from: DESKTOP,
    on: [3],
    steps: 1,
    modelBytes: 64 << 20,
    before: async ({ requester, job, lead, program }) => {
      await setRate(lead.namespace, 'eth0', 4)
      signalProgram(program)
      await stage.waitForJobEvent(requester, job, 'job:fetching')
    },
    meanwhile: async ({ lead }) => await setRate(lead.namespace, 'eth0', 1000),
    expect: async (t, run) => await expectSuccess(t, run, 'ready\nstep 1\n')
  }
]

const chosen = ROWS.filter(({ title }) => new RegExp(process.env['TEST_ROWS'] ?? '').test(title))
const runs = new Map<Row, Run>()
let stage: Stage

ava.before(async (t) => {
  if (NEEDS.includes(':')) return
  t.timeout(3 * TIMEOUT_MS)
  stage = await Stage.up({ providers: 5, requesters: 2, cpus: 2, env: () => SETTINGS })
  await Promise.all(chosen.filter(({ termMs }) => termMs === undefined).map(start))
  for (const [row, run] of runs) await row.before?.(run)
  // A short time limit must not run out while other jobs start.
  await Promise.all(chosen.filter(({ termMs }) => termMs !== undefined).map(start))
  await setOnline(false)
  for (const { program } of runs.values()) signalProgram(program)
  await sleep(OUTAGE_MS)
  for (const [row, run] of runs) await row.meanwhile?.(run)
  await setOnline(true)
})
ava.after.always(async () => await (stage as Stage | undefined)?.down())

for (const row of chosen) test(`${NEEDS} ${row.title}`, async (t) => await row.expect(t, runs.get(row)!))

test(`${NEEDS} the outage breaks no invariant`, async (t) => await stage.checkHistory(t))

async function start(row: Row): Promise<void> {
  const { from, on, steps = 2, termMs = 3_600_000, minNodes = 0, modelBytes = 100 } = row
  const requester = stage.testnet.node(from)
  const job = await stage.submit(requester, PROGRAM, {
    nodes: on.length,
    only: on.map((index) => stage.peerOf(stage.testnet.node(index))).join(),
    env: { STEPS: String(steps), MODEL_BYTES: String(modelBytes) },
    needs: { termMs, minNodes, cpus: 0.5, memoryMib: 500, packed: true },
    waitMs: TIMEOUT_MS
  })
  const { lead, program } = await stage.waitForProgram(requester, job)
  runs.set(row, { requester, job, lead, program, modelBytes })
}

async function setOnline(isOnline: boolean): Promise<void> {
  const { testnet } = stage
  const lab = LAB.map((index) => testnet.node(index))
  const rebooted = testnet.node(REBOOTED)
  await testnet.setConnected(testnet.node(LAPTOP), isOnline)
  await testnet.setUplink(lab, isOnline)
  await testnet.setConnected(rebooted, isOnline)
  await (isOnline ? testnet.start(rebooted) : testnet.kill(rebooted))
}

/** The live log catches up with what was printed during the outage, and the same process runs to its end. */
async function expectToGoOn(t: ExecutionContext, run: Run): Promise<void> {
  const logs = stage.start(run.requester, ['logs', '--follow', run.job])
  t.teardown(() => void logs.child.kill())
  await logs.waitFor('stdout', /step 1/)
  t.true(isAlive(run.program))
  signalProgram(run.program)
  await expectSuccess(t, run, 'ready\nstep 1\nstep 2\n')
}

async function expectSuccess(t: ExecutionContext, run: Run, log: string): Promise<void> {
  const { requester, job, lead, modelBytes } = run
  const { outcome, output, members } = await stage.waitForEnd(requester, job)
  t.is(outcome?.cause, 'succeeded', outcome?.detail)
  t.is(readFileSync(join(output, 'log.txt'), 'utf8'), log)
  const model = createHash('shake128', { outputLength: modelBytes }).digest()
  t.true(readFileSync(join(output, lead.name, 'model.pt')).equals(model))
  await stage.waitForReceipts(requester, job, members.length)
}
