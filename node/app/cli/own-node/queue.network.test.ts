import { join } from 'node:path'
import test, { type ExecutionContext } from 'ava'
import { swarmVersion } from '../../../core/installation.ts'
import { saveNetworkSecret, newSecret } from '../../../core/networks/networks.ts'
import { HOUR_MS } from '../../../core/text/duration.ts'
import type { JobView } from '../../../jobs/job.ts'
import type { SwarmNode } from '../../../jobs/node.ts'
import { needs, TestNetwork } from '../../../jobs/running/_network.ts'
import { until } from '../../../machine/privileged/host/wait.ts'
import { serveApi } from '../../http/server.ts'
import { socketPath } from '../../http/socket.ts'
import { makePlace, swarm } from '../_harness.ts'

async function cliOf(t: ExecutionContext, node: SwarmNode): Promise<(line: string) => Promise<string>> {
  const { dataDir, env } = makePlace(t)
  const options = { version: swarmVersion(), explain: async () => [], shutdown: async () => {}, onFault: t.log }
  t.teardown((await serveApi(node, { ...options, socket: socketPath(dataDir) })).close)
  return async (line) => (await swarm(line.split(' '), { cwd: dataDir, env })).stdout
}

for (const kind of ['friends', 'members'])
  test.serial(`${kind} take turns, and both sides see the queue`, async (t) => {
    t.timeout(300_000)
    const started: string[] = []
    const gate = Promise.withResolvers<number>()
    const network = await TestNetwork.create(t, {
      program: async (_, env) => {
        started.push(env['WHO'] ?? '')
        return await gate.promise
      }
    })
    const secret = newSecret()
    if (kind === 'members')
      for (const name of ['lab', 'anna', 'ben'])
        saveNetworkSecret(join(network.dir, name), network.name, { secret, addresses: [] })
    const lab = await network.start('lab', 'provider')
    const anna = await network.start('anna', 'requester')
    const ben = await network.start('ben', 'requester')
    if (kind === 'friends') {
      await anna.people.join(lab.people.invite('anna', Date.now() + 60_000), 'lab')
      await ben.people.join(lab.people.invite('ben', Date.now() + 60_000), 'lab')
    }
    const soon = async (isSo: () => boolean): Promise<void> => void t.true(await until(isSo, 45_000, 20), String(isSo))
    const submit = async (node: SwarmNode, who: string): Promise<string> => {
      const more = { needs: { ...needs, nodes: 1 }, env: { WHO: who }, waitMs: 240_000, times: { bidsMs: 2_000 } }
      const { job } = await node.submit(await network.submission(undefined, more))
      await soon(() => started.includes(who) || node.job(job).waiting?.queue !== undefined)
      return job
    }
    const jobs: string[] = []
    for (const who of ['a1', 'a2', 'a3', 'a4', 'canceled']) jobs.push(await submit(anna, who))
    const bens = await submit(ben, 'b1')
    const [, second = '', , , canceled = ''] = jobs

    await anna.stop(canceled)
    await soon(() => anna.job(second).waiting?.queue?.place === 2 && anna.job(second).waiting?.queue?.jobs === 4)
    const atAnna = await cliOf(t, anna)
    const shown = await atAnna(`job show ${second}`)
    t.regex(shown, /queued: number 2 of 4 jobs waiting for the CPU/)
    const json = await atAnna(`job show ${second} --json`)
    t.like(JSON.parse(json), { view: { waiting: { queue: { peer: lab.peer, resource: 'cpu', jobs: 4, place: 2 } } } })
    t.false(json.includes(bens))

    const extended = JSON.parse(await atAnna(`job extend ${second} --wait 2h --json`)) as JobView
    t.true((extended.waiting?.untilAt ?? 0) > Date.now() + HOUR_MS)
    t.is(extended.waiting?.queue?.place, 2)
    await t.throwsAsync(anna.extendWait(jobs[0] ?? '', HOUR_MS), { code: 'ERR_NOT_QUEUED' })
    await t.throwsAsync(anna.extendWait(canceled, HOUR_MS), { message: /swarm job again/ })
    t.false((await atAnna('queue --json')).includes(bens))

    await soon(() => lab.provider.view().queue?.every(({ knownAs }) => knownAs !== undefined) === true)
    const atLab = await cliOf(t, lab)
    t.regex(await atLab('queue'), new RegExp(`^"?ben.* ${bens} +(waiting|reserved)`, 'm'))
    const status = await atLab('status')
    t.regex(status, new RegExp(`queue +${bens} for "?ben.*: has waited .* for the CPU\\n +${second} for "?anna`))

    gate.resolve(0)
    await Promise.all([ben.wait(bens), ...jobs.map(async (job) => await anna.wait(job))])
    t.deepEqual(started, ['a1', 'b1', 'a2', 'a3', 'a4'])
    t.is(lab.provider.view().queue, undefined)
  })
