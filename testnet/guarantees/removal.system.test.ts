/**
 * Each workload runs on a provider that an admin then removes. It finishes on another one, or says why it cannot.
 * `TEST_ROWS='map|trial'` runs only the rows whose titles match.
 */
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import ava, { type ExecutionContext } from 'ava'
import { responseJson } from '../../node/app/http/client.ts'
import type { JobView } from '../../node/jobs/job.ts'
import { DOWNLOAD_MS } from '../../node/lease/environment/_downloads.ts'
import type { ExecResult } from '../rootless/command.ts'
import { Network } from './_network.ts'
import { canRun, NEEDS, test } from './_test.ts'
import { type Work, type WorkloadName, WORKLOADS } from './_workloads.ts'

const REMOVED = 'full'
const SPARE = 'partner'
const GATE = '/tmp/go'

/** Waits halfway until the test lets it finish, except in the first piece of a map. */
const PROGRAM = `
import os, sys, time
from swarm import trial

def note(line):
    with open('progress.txt', 'a') as file: print(line, file=file)

piece = sys.argv[1:]
note('begun')
if piece != ['first']:
    os.write(2, b'halfway\\n')
    while not os.path.exists('${GATE}'): time.sleep(0.2)
note('finished')
if 'SWARM_TRIAL' in os.environ: trial.report(1, loss=0.25)
print('finished', *piece)
`

interface Row extends Partial<Pick<Work, 'fields' | 'pieces'>> {
  title: string
  workload: WorkloadName
  /** The arguments before its name that wait for its end. */
  wait: string[]
  /** Whether the requester has the work that must outlast the removal. */
  isSaved?: (name: string) => Promise<boolean>
  /** Default: 0. */
  code?: number
  expect: (t: ExecutionContext, name: string, ended: ExecResult) => Promise<void>
}

const ROWS: Row[] = [
  {
    title: 'job: it fails, and says why',
    workload: 'job',
    fields: { ray: 'none', wait: '10m' },
    wait: ['job', 'wait'],
    code: 123,
    expect: async (t, _name, { stdout, stderr }) => void t.regex(stdout + stderr, /removed\s+from\s+the\s+network/)
  },
  {
    title: 'restartable job: it resumes from its backup',
    workload: 'job',
    // Otherwise `job wait` would write the gate to this machine's /tmp.
    fields: { ray: 'none', wait: '10m', minNodes: 1, inPlace: false },
    wait: ['job', 'wait'],
    async isSaved(name) {
      const [view] = await network.jobs(name)
      return network.events(network.requester).some(({ event, job }) => event === 'storage:copied' && job === view?.job)
    },
    async expect(t, name) {
      const { output } = await firstSuccess(name)
      t.is(readFileSync(join(output, SPARE, 'progress.txt'), 'utf8'), 'begun\nbegun\nfinished\n')
    }
  },
  {
    title: 'step: it runs again, and then its reader runs',
    workload: 'step',
    wait: ['pipeline', 'watch'],
    async expect(t, name, { stdout, stderr }) {
      t.regex(stdout + stderr, /2 of 2 steps done/)
      const output = network.folderOf(`${name}-result`)
      await network.requester.ok('job', 'result', (await firstSuccess(name)).job, '--output', output)
      t.is(readFileSync(join(output, SPARE, 'progress.txt'), 'utf8'), 'begun\nfinished\n')
    }
  },
  {
    title: 'trial: it moves, and reports its metric',
    workload: 'trial',
    wait: ['tune', 'watch'],
    async expect(t, name) {
      const { trials } = await responseJson(network.client().studies[':study'].$get({ param: { study: name } }))
      t.like(trials, [{ phase: 'completed', value: 0.25, providers: [REMOVED, SPARE] }])
    }
  },
  {
    title: 'map: it keeps the piece that was done, and reassigns the others',
    workload: 'map',
    pieces: ['first', 'second', 'third'],
    wait: ['map', 'watch'],
    async isSaved(name) {
      const { done } = await responseJson(network.client().maps[':map'].$get({ param: { map: name } }))
      return done === 1
    },
    async expect(t, name) {
      const read = (file: string): string =>
        readFileSync(join(network.folderOf(name), 'swarm-results', name, file), 'utf8')
      t.is(read('results.txt'), 'finished first\nfinished second\nfinished third\n')
      t.deepEqual(read('pieces.csv').match(/(?<=,done,)\w+/g), [REMOVED, SPARE, SPARE])
    }
  }
]

let network: Network

if (canRun) {
  ava.before(async (t) => {
    t.timeout(DOWNLOAD_MS)
    network = new Network({ isManaged: true })
    // A job on two nodes needs the same two providers.
    await network.up([{ workload: 'per-node', sandbox: 'full' }])
  })
  ava.after.always(async () => await network.down())
}

const chosen = ROWS.filter(({ title }) => new RegExp(process.env['TEST_ROWS'] ?? '').test(title))

for (const [at, row] of chosen.entries())
  test(`${NEEDS} ${row.title}`, async (t) => {
    t.timeout(DOWNLOAD_MS)
    const { requester } = network
    const name = `r${at}`
    t.teardown(async () => {
      await requester.swarm(...WORKLOADS[row.workload].stop, name)
      await requester.ok('network', 'remove', REMOVED, '--undo')
    })
    await network.machine(SPARE).ok('provider', 'pause')
    await startUntilHalfway(row, name)

    const waiting = requester.swarm(...row.wait, name)
    await requester.ok('network', 'remove', REMOVED)
    const grants = grantCount(REMOVED)
    // Until the spare resumes, the removed provider is the only idle one.
    await network.until(async () => (await leaseCount(REMOVED)) === 0 || undefined)
    await network.machine(SPARE).ok('provider', 'resume')
    const ended = await finishOnSpare(name, waiting)

    t.is(ended.code, row.code ?? 0, ended.stdout + ended.stderr)
    await row.expect(t, name, ended)
    t.is(grantCount(REMOVED), grants, 'the removed provider starts nothing more')
  })

async function startUntilHalfway({ workload, fields, pieces, isSaved }: Row, name: string): Promise<void> {
  mkdirSync(network.folderOf(name))
  writeFileSync(join(network.folderOf(name), 'main.py'), PROGRAM)
  const command = pieces === undefined ? 'python3 main.py' : 'python3 main.py {}'
  await network.start(
    { workload, sandbox: 'full' },
    { name, command, pieces, fields: { ...fields, only: `${REMOVED},${SPARE}` } }
  )
  await network.until(async () => (await halfwayOn(REMOVED, name))[0])
  if (isSaved !== undefined) await network.until(async () => (await isSaved(name)) || undefined)
}

/** Lets each program that gets halfway on the spare provider finish, until the workload has ended. */
async function finishOnSpare(name: string, waiting: Promise<ExecResult>): Promise<ExecResult> {
  return await network.until(async () => {
    for (const { job } of await halfwayOn(SPARE, name))
      await network.requester.swarm('job', 'exec', job, '--', 'touch', GATE)
    return await Promise.race([waiting, Promise.resolve(undefined)])
  })
}

async function halfwayOn(provider: string, name: string): Promise<JobView[]> {
  const found: JobView[] = []
  for (const view of await network.jobs(name)) {
    const isThere = view.phase === 'running' && view.members[0]?.name === provider
    if (isThere && (await network.log(view.job)).includes('halfway')) found.push(view)
  }
  return found
}

async function firstSuccess(name: string): Promise<JobView> {
  return (await network.jobs(name)).find(({ outcome }) => outcome?.cause === 'succeeded')!
}

async function leaseCount(provider: string): Promise<number> {
  const status = await responseJson(network.client(network.machine(provider)).status.$get())
  return status.provider.leases.length
}

function grantCount(provider: string): number {
  return network.events(network.machine(provider)).filter(({ event }) => event === 'lease:granted').length
}
