/** How `swarm ps` shows each kind of workload, on a real node whose programs never end. */
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import test, { type ExecutionContext } from 'ava'
import { stringify } from 'yaml'
import { swarmVersion } from '../../../core/installation.ts'
import { openStore } from '../../../core/store/store.ts'
import { History } from '../../../jobs/history/history.ts'
import { listJobs } from '../../../jobs/history/pages.ts'
import type { Parent } from '../../../jobs/parent.ts'
import type { JobPage } from '../../../jobs/job.ts'
import { TestNetwork, unit } from '../../../jobs/running/_network.ts'
import { until } from '../../../machine/privileged/host/wait.ts'
import { ExitCode } from '../../command/exit-codes.ts'
import { serveApi } from '../../http/server.ts'
import { socketPath } from '../../http/socket.ts'
import { makePlace, start } from '../_harness.ts'

const TIMEOUT_MS = 300_000

interface Row {
  kind: Parent['kind']
  submit: string
  file?: object
  /** Its row while it runs. */
  shown: RegExp
  /** The commands after which only its jobs are left. */
  remove: string[]
  /** Whether it replaces a job that was stopped. */
  replaces?: true
}

const PROGRAM = { command: 'python main.py', ray: 'none' }
const SEARCH = { space: { rate: { type: 'log', min: 0.1, max: 1 } }, searcher: { name: 'random' }, metric: 'loss' }

const ROWS: Record<string, Row> = {
  service: {
    kind: 'service',
    submit: 'serve --name work --detach -- python main.py',
    shown: /^service +work +starting, 0\/1 replicas .* python main\.py$/,
    remove: ['serve stop work'],
    replaces: true
  },
  map: {
    kind: 'map',
    submit: 'map --name work --detach 1..3 -- python main.py {}',
    shown: /^map +work +running, 0\/3 pieces .* python main\.py '?\{\}'?$/,
    remove: ['map stop work', 'map remove work'],
    replaces: true
  },
  study: {
    kind: 'study',
    submit: 'tune --detach work.yaml',
    file: { name: 'work', job: PROGRAM, trials: 2, ...SEARCH },
    shown: /^study +work +running, 0\/2 trials .* python main\.py$/,
    remove: ['tune stop work', 'tune remove work']
  },
  pipeline: {
    kind: 'pipeline',
    submit: 'run --detach work.yaml',
    file: { name: 'work', steps: { first: PROGRAM, second: { ...PROGRAM, after: ['first'] } } },
    shown: /^pipeline +work +running, 0\/2 steps .* \(steps: first, second\)$/,
    remove: ['pipeline stop work', 'pipeline remove work']
  },
  'map of a step': {
    kind: 'pipeline',
    submit: 'run --detach work.yaml',
    file: { name: 'work', steps: { each: { ...PROGRAM, map: '1..3' } } },
    shown: /^pipeline +work +running, 0\/1 steps .* \(steps: each\)$/,
    remove: ['pipeline stop work', 'pipeline remove work'],
    replaces: true
  }
}

async function setUp(t: ExecutionContext) {
  t.timeout(TIMEOUT_MS)
  const network = await TestNetwork.create(t, { program: () => new Promise(() => {}) })
  const versions = { swarm: swarmVersion(), ray: '2.60.0', python: '3.11', arch: 'x64' }
  await network.start('anna', 'provider', { settings: { units: [unit], diskMib: 10_000, versions } })
  const { dataDir, workDir, env } = makePlace(t)
  writeFileSync(join(workDir, 'main.py'), '')
  const startNode = async () => {
    const node = await network.start('ben', 'requester')
    const options = { version: swarmVersion(), explain: async () => [], shutdown: async () => {}, onFault: t.log }
    const api = await serveApi(node, { ...options, socket: socketPath(dataDir) })
    t.teardown(api.close)
    const stop = async (): Promise<void> => {
      await api.close()
      await network.crash('ben')
    }
    return { node, stop }
  }
  const swarm = async (line: string, code = 0): Promise<string> => {
    const ended = await start(line.split(' '), { cwd: workDir, env }).ended
    t.is(ended.code, code, ended.stderr)
    return code === 0 ? ended.stdout : ended.stderr
  }
  const rows = async (line: string): Promise<string[]> => (await swarm(line)).trimEnd().split('\n').slice(1)
  return { network, workDir, startNode, swarm, rows }
}

for (const [title, { kind, submit, file, shown, remove, replaces }] of Object.entries(ROWS))
  test.serial(`${title}: one row that opens into its jobs, also after a restart and once it is removed`, async (t) => {
    const { network, workDir, startNode, swarm, rows } = await setUp(t)
    const first = await startNode()
    if (file !== undefined) writeFileSync(join(workDir, 'work.yaml'), stringify(file))
    await swarm(submit)
    await until(() => first.node.jobs().length > 0, TIMEOUT_MS, 20)
    const job = first.node.jobs()[0]!.job
    await first.node.wait(job, { until: 'running' })
    if (replaces) {
      await first.node.stop(job)
      await until(() => first.node.jobs().length > 1, TIMEOUT_MS, 20)
    }
    await first.stop()

    const { node, stop } = await startNode()
    const [row = '', ...others] = await rows('ps')
    t.regex(row, shown)
    t.deepEqual(others, [])
    t.like(await rows('ps --state active'), { length: 1 })
    t.regex(await swarm('ps work'), new RegExp(`^${kind} work: .*\nJOB .*${job}`, 's'))

    for (const command of remove) await swarm(command)
    await until(() => node.jobs().every(({ phase }) => phase === 'ended'), TIMEOUT_MS, 20)
    t.regex((await rows('ps')).join('\n'), new RegExp(`^${kind} +work +(stopped|removed) .*$`))
    const parents = node.jobs().map(() => ({ kind, name: 'work' }))
    const parentsIn = ({ jobs }: JobPage): unknown[] => jobs.map(({ parent }) => parent)
    t.deepEqual(parentsIn(JSON.parse(await swarm('ps --json')) as JobPage), parents)

    // Later only the history knows these jobs.
    await stop()
    await (await startNode()).stop()
    const store = await openStore({ dir: join(network.dir, 'ben') })
    t.teardown(async () => await store.close())
    t.deepEqual(parentsIn(await listJobs([], new History(store.history), {})), parents)
  })

test.serial('a job is named after its program and has no parent, and a map keeps its earlier name', async (t) => {
  const { startNode, swarm, rows } = await setUp(t)
  await startNode()
  await swarm('run --detach --ray none -- sleep 600')
  await swarm('map --detach 1..2 -- sleep 600')
  t.regex((await rows('ps')).join('\n'), /^map +600 .*\nj-\w+ +sleep /)
  t.notRegex(await swarm('ps --json --name sleep'), /parent/)
  t.notRegex(await swarm('ps --flat'), /^map |_swarm_map/m)
  await swarm('ps sleep', 2)
})

test.serial('the name of a map or study does not stand for one of its jobs', async (t) => {
  const { workDir, startNode, swarm, rows } = await setUp(t)
  const { node } = await startNode()
  await swarm('map --name m --detach 1..2 -- sleep 600')
  await until(() => node.jobs().length > 0, TIMEOUT_MS, 20)
  await swarm('map stop m')
  await until(() => node.jobs().every(({ phase }) => phase === 'ended'), TIMEOUT_MS, 20)
  await swarm('job wait m', ExitCode.stopped)
  for (const line of ['job result m -o got', 'job again m'])
    t.regex(await swarm(line, 2), /'m' is a map, not a job.*swarm map show m.*results are in .*swarm ps m/s)
  t.regex(await swarm('run --detach --after m -- true', 2), /the map m did not finish all its pieces/)
  t.regex(await swarm('job show m'), /j-[0-9a-f]{16}/)
  t.regex((await rows('ps m')).join('\n'), /(released|not needed) .*\(map worker\)/)
  await swarm(`job show ${node.jobs()[0]!.job}`)
  writeFileSync(join(workDir, 'work.yaml'), stringify(ROWS.study?.file))
  await swarm('tune --detach work.yaml')
  t.regex(await swarm('job show work', 2), /swarm tune show work/)
  t.regex(await swarm('ps --state pending', 2), /of active, waiting, running, ended, succeeded, failed, stopped$/m)
})

test.serial('a job that waits for a map outlasts its workers and a restart', async (t) => {
  const { startNode, swarm } = await setUp(t)
  const first = await startNode()
  await swarm('map --name m --detach 1..2 -- sleep 600')
  const job = (await swarm('run --detach --after m -- true')).trim()
  const worker = (await first.node.findJob(job)).waitsFor![0]!.job
  await first.node.stop(worker)
  await first.node.wait(worker)
  await first.stop()
  const { node } = await startNode()
  await swarm('map show m')
  t.like(await node.findJob(job), { phase: 'waiting', waitsFor: [{ name: 'm' }] })
  await swarm('map stop m')
  t.regex(await swarm(`job wait ${job}`, 2), /the map m did not finish all its pieces/)
})
