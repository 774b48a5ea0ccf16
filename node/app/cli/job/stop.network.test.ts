/** What `swarm cancel` and `swarm drain` stop, on a real node whose programs never end. */
import { existsSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import test, { type ExecutionContext } from 'ava'
import { swarmVersion } from '../../../core/installation.ts'
import { needs, TestNetwork, unit } from '../../../jobs/running/_network.ts'
import { until } from '../../../machine/privileged/host/wait.ts'
import { responseJson, apiClient } from '../../http/client.ts'
import { serveApi } from '../../http/server.ts'
import { socketPath } from '../../http/socket.ts'
import { makePlace, start } from '../_harness.ts'

const TIMEOUT_MS = 300_000

/** The node has room for two jobs. */
async function setUp(t: ExecutionContext) {
  t.timeout(TIMEOUT_MS)
  const network = await TestNetwork.create(t, { program: () => new Promise(() => {}) })
  const versions = { swarm: swarmVersion(), ray: '2.60.0', python: '3.11', arch: 'x64' }
  const units = [unit, { ...unit, unit: 'cpu:1' }]
  const node = await network.start('anna', 'provider', { settings: { units, diskMib: 10_000, versions } })
  const { dataDir, workDir, env } = makePlace(t)
  writeFileSync(join(workDir, 'main.py'), '')
  const socket = socketPath(dataDir)
  const options = { version: swarmVersion(), explain: async () => [], shutdown: async () => {}, onFault: t.log }
  t.teardown((await serveApi(node, { ...options, socket })).close)
  const begin = (line: string) => start(line.split(' '), { cwd: workDir, env })
  const swarm = async (line: string, code = 0) => {
    const ended = await begin(line).ended
    t.is(ended.code, code, ended.stderr)
    return ended
  }
  const submit = async (name: string): Promise<string> => {
    const output = join(network.dir, `results-${node.jobs().length}`)
    const more = { name, output, needs: { ...needs, nodes: 1 }, waitMs: TIMEOUT_MS }
    return (await node.submit(await network.submission(undefined, more))).job
  }
  const run = async (name: string) => await node.wait(await submit(name), { until: 'running' })
  const active = () => node.jobs().filter(({ phase }) => phase !== 'ended')
  const serve = async () => {
    await swarm('serve --name web --detach -- python main.py')
    await until(() => active().length > 0, TIMEOUT_MS, 20)
    return await node.wait(active()[0]!.job, { until: 'running' })
  }
  return { network, node, client: apiClient(socket), workDir, begin, swarm, submit, run, active, serve }
}

test.serial('a name means the latest job and lists the others, which --all stops', async (t) => {
  const { node, swarm, submit, run, active } = await setUp(t)
  const running = await run('train')
  const unrelated = await run('eval')
  const queued = await submit('train')
  const latest = await submit('train')
  await swarm('cancel', 2)
  await swarm('cancel --all train typo', 2)
  t.is(active().length, 4)

  for (const command of ['cancel', 'job stop']) {
    const { stdout, stderr } = await swarm(`${command} train --json`)
    t.like(JSON.parse(stdout), { job: latest, phase: 'ended', stillActive: [queued, running.job] })
    t.regex(stderr, new RegExp(`2 other jobs.*\n +${queued}.*\n +${running.job}.*\n.*swarm cancel --all train`))
  }

  const { stdout } = await swarm('cancel --all train --json')
  t.like(JSON.parse(stdout), { jobs: [{ job: queued }, { job: running.job }] })
  t.deepEqual(
    active().map(({ job }) => job),
    [unrelated.job]
  )
  t.is(node.job(queued).startedAt, undefined)
  t.is(readFileSync(join(running.output, 'anna', 'made-by.txt'), 'utf8'), 'anna')
})

test.serial('--all stops studies, maps and pipelines too, and names the services that remain', async (t) => {
  const { client, workDir, swarm, run, active, serve } = await setUp(t)
  const replica = await serve()
  await run('train')
  const job = { command: 'python main.py' }
  const space = { rate: { type: 'float', min: 0, max: 1 } }
  const study = { name: 'sweep', job, metric: 'loss', searcher: 'random', trials: 9, space }
  writeFileSync(join(workDir, 'study.yaml'), JSON.stringify(study))
  writeFileSync(join(workDir, 'steps.yaml'), 'steps:\n  first:\n    command: python main.py\n')
  await swarm('tune study.yaml --detach')
  await swarm('map 1..2 --name each --detach -- echo {}')
  await swarm('run -y --detach steps.yaml')
  t.regex((await swarm('cancel --all web', 2)).stderr, /swarm serve stop web/)

  const { stdout, stderr } = await swarm('cancel --all --json')
  t.like(JSON.parse(stdout), { workloads: [{ name: 'steps' }, { name: 'each' }, { name: 'sweep' }], services: ['web'] })
  t.regex(stderr, /swarm serve stop web/)
  t.like(await responseJson(client.maps.$get()), { maps: [{ state: 'stopped' }] })
  t.like(await responseJson(client.steps.$get()), { steps: [{ state: 'stopped' }] })
  const param = { study: 'sweep' }
  let view = await responseJson(client.studies[':study'].$get({ param }))
  while (view.state === 'running')
    view = await responseJson(client.studies[':study'].wait.$get({ param, query: { since: String(view.version) } }))
  t.is(view.state, 'stopped')
  t.deepEqual(
    active().map(({ job }) => job),
    [replica.job]
  )
})

test.serial("a drain waits for jobs, then stops the node's own service, which restarts after it", async (t) => {
  const { node, begin, run, serve } = await setUp(t)
  const started = (): string[] =>
    node.provider.view().leases.flatMap(({ name, phase }) => (phase === 'started' ? name : []))
  await serve()
  const { job } = await run('train')
  const drain = begin('drain')
  await drain.printed('stderr', /your service web stops here/)
  t.deepEqual(started(), ['web', 'train'])
  await node.stop(job)
  t.is((await drain.ended).code, 0)
  t.deepEqual(node.provider.view().leases, [])
  node.provider.resume()
  t.true(await until(() => started().includes('web'), TIMEOUT_MS, 20))
})

test.serial('a job that is cancelled between two attempts has a log in its result', async (t) => {
  const { network, node } = await setUp(t)
  const restartable = { needs: { ...needs, nodes: 1, minNodes: 1 }, waitMs: TIMEOUT_MS }
  const { job } = await node.submit(await network.submission(undefined, restartable))
  await node.wait(job, { until: 'running' })
  await node.provider.drain({ deadlineMs: 0 })
  await until(() => node.jobs().some(({ attempt }) => attempt > 1), TIMEOUT_MS, 20)
  await node.stop(job)
  await node.wait(job)
  t.true(existsSync((await node.result(job)).log))
})
