import { mkdirSync } from 'node:fs'
import { join } from 'node:path'
import test, { type ExecutionContext } from 'ava'
import { type Membership, saveMembership } from '../../../core/config/membership.ts'
import { swarmVersion } from '../../../core/installation.ts'
import type { ReceiptView } from '../../../jobs/job.ts'
import { areConnected, DAY_MS } from '../../../jobs/members/_lab.ts'
import type { SwarmNode } from '../../../jobs/node.ts'
import { readToken } from '../../../jobs/tokens/token.ts'
import { eventOf, gpuLab } from '../../../jobs/usage/_lab.ts'
import type { NetworkUsage, Period } from '../../../jobs/usage/schema.ts'
import { until } from '../../../network/p2p/_net.ts'
import { serveApi } from '../../http/server.ts'
import { socketPath } from '../../http/socket.ts'
import { type Ended, makePlace, swarm } from '../_harness.ts'

const ALWAYS = { fromAt: 0, toAt: Number.MAX_SAFE_INTEGER }

async function cliOf(t: ExecutionContext, node: SwarmNode): Promise<(...flags: string[]) => Promise<Ended>> {
  const { dataDir, env } = makePlace(t)
  const options = { version: swarmVersion(), explain: async () => [], shutdown: async () => {}, onFault: t.log }
  t.teardown((await serveApi(node, { ...options, socket: socketPath(dataDir) })).close)
  return async (...flags) => await swarm(['network', 'usage', ...flags], { cwd: dataDir, env })
}

async function reportOf(node: SwarmNode, period: Period = ALWAYS): Promise<NetworkUsage> {
  return await node.networkUsage.report(period, AbortSignal.timeout(60_000))
}

/** The GPU time for each `person on machine`. */
function cellsOf({ machines }: NetworkUsage): Record<string, number> {
  return Object.fromEntries(
    machines.flatMap(({ name, people }) => people.map(({ person, gpuMs }) => [`${person} on ${name}`, gpuMs]))
  )
}

function missingOf({ missing }: NetworkUsage): string[] {
  return missing.map(({ peer, owner, reason }) => `${peer} ${owner} ${reason}`).sort()
}

async function receiptsOf(node: SwarmNode, job?: string): Promise<ReceiptView[]> {
  return await Array.fromAsync(node.receipts({ job }))
}

test.serial('the report equals the sum of the receipts that the requesters hold', async (t) => {
  const lab = await gpuLab(t)
  const { admin: anna, network } = lab
  let tower = await lab.addProvider('anna', 'tower')
  const den = await lab.addProvider('carl', 'den')
  const cpus = await lab.join('carl', 'provider', 'cpus')
  const ben = await lab.join('ben')
  const laptop = await lab.join('ben', 'requester', 'laptop')
  const mandate = ben.mandates.issue()
  const deputy = await network.start('deputy', 'requester', {}, { projectKey: mandate.key })
  await deputy.mandates.adopt(mandate)
  await ben.people.join(den.people.invite('benjamin', Date.now() + DAY_MS))
  const projectKey = ben.projects.add({ name: 'ci', unitMs: DAY_MS, endsAt: Date.now() + DAY_MS })
  const runner = await network.start('runner', 'requester', {}, { projectKey })

  await lab.run(anna, [tower], { gpus: 2 })
  await lab.run(ben, [tower, den], { gpus: 2 })
  await lab.run(anna, [cpus], { gpus: 0 })
  await lab.run(laptop, [den])
  await lab.run(deputy, [tower])
  await lab.run(runner, [den])
  await lab.run(den, [den])
  const stopped = await lab.hold(anna, den)
  await anna.stop(stopped)
  await eventOf(den, stopped, 'receipt:countersigned')
  const interrupted = await lab.hold(anna, tower, { gpus: 2 })
  await eventOf(tower, interrupted, 'lease:renewed')
  await network.crash('tower')
  tower = await lab.startWithGpus('tower')
  await eventOf(tower, interrupted, 'receipt:countersigned')
  t.like(await receiptsOf(anna, interrupted), [{ cause: 'restarted' }])

  const machineNames = { [tower.peer]: 'tower', [den.peer]: 'den' }
  const expected: Record<string, number> = {}
  for (const [person, nodes] of Object.entries({ anna: [anna], ben: [ben, laptop, deputy, runner], carl: [den] }))
    for (const node of nodes)
      for (const { requester, provider, units, unitMs } of await receiptsOf(node)) {
        if (requester !== node.peer || units.includes('cpu:0')) continue
        const cell = `${person} on ${machineNames[provider]}`
        expected[cell] = (expected[cell] ?? 0) + unitMs
      }
  t.is(Object.keys(expected).length, 5)
  const report = await reportOf(anna)
  t.deepEqual(cellsOf(report), expected)
  const bens = { 'ben on tower': expected['ben on tower'] ?? 0, 'ben on den': expected['ben on den'] ?? 0 }
  const bensMs = bens['ben on tower'] + bens['ben on den']
  t.is(report.people.find(({ person }) => person === 'ben')?.gpuMs, bensMs)
  t.like(report, { gpuMs: Object.values(expected).reduce((a, b) => a + b), runningGpuMs: 0, missing: { length: 0 } })
  t.deepEqual(cellsOf(await reportOf(laptop)), bens, 'a member gets only his own, from all his machines')
  t.deepEqual(cellsOf(await reportOf(den)), { 'carl on den': expected['carl on den'] }, 'also on his own provider')
  await t.throwsAsync(reportOf(deputy), { message: /no member/ })

  const usage = await cliOf(t, anna)
  const [head, ...rows] = (await usage('--csv')).stdout.trim().split('\n')
  t.is(head, 'month,person,machine,owner,peer,gpuHours,runningGpuHours')
  t.deepEqual(
    Object.fromEntries(
      rows.map((row) => row.split(',')).map(([, who, where, , , hours]) => [`${who} on ${where}`, hours])
    ),
    Object.fromEntries(Object.entries(expected).map(([cell, ms]) => [cell, (ms / 3_600_000).toFixed(6)]))
  )
  t.deepEqual(cellsOf(JSON.parse((await usage('--json')).stdout) as NetworkUsage), expected)

  const idle = await lab.join('dora')
  const haveReported = async (): Promise<boolean> => {
    const laptops = (await anna.machines.list()).flatMap(({ peer, hasNeverProvided }) => (hasNeverProvided ? peer : []))
    return [idle, ben, laptop].every(({ peer }) => laptops.includes(peer)) && !laptops.includes(den.peer)
  }
  await until(haveReported, 'the laptops have reported')
  await lab.stop('dora')
  t.like(await usage('--csv'), { code: 0, stderr: '' }, 'an offline laptop has no hours to report')

  await anna.memberAdmin.remove('ben')
  await lab.stop('cpus')
  const afterwards = await reportOf(anna)
  t.deepEqual(cellsOf(afterwards), expected, 'a removed member keeps his hours')
  t.deepEqual(missingOf(afterwards), [`${cpus.peer} carl no-answer`])
  const { stdout, stderr, code } = await usage()
  t.deepEqual([code, (await usage('--csv')).code, (await usage('--json')).code], [125, 125, 125])
  t.regex(stdout, new RegExp(`^ben +\\S+ +${Math.round((100 * bensMs) / report.gpuMs)}%`, 'm'))
  t.regex(stdout, /^den +carl /m)
  t.regex(stderr, /not counted, did not answer: cpus \(carl\)/)
  await anna.memberAdmin.remove('carl')
  t.deepEqual(missingOf(await reportOf(anna)), [`${cpus.peer} carl removed`, `${den.peer} carl removed`].sort())
  t.like(await usage('--month', '2026-13'), { code: 2 })
})

test.serial('a job counts while it runs, while its requester is offline, and only within the period', async (t) => {
  const lab = await gpuLab(t)
  const tower = await lab.addProvider('anna', 'tower')
  const job = await lab.hold(tower, tower, { gpus: 2 })
  const fromAt = Date.now()
  await until(() => Date.now() > fromAt + 150, 'the period has passed')
  const period = { fromAt, toAt: fromAt + 100 }
  t.like(await reportOf(lab.admin, period), { people: [{ person: 'anna', gpuMs: 200, runningGpuMs: 200 }] })
  await tower.stop(job)
  await eventOf(tower, job, 'lease:ended')
  t.like(await reportOf(lab.admin, period), { people: [{ person: 'anna', gpuMs: 200, runningGpuMs: 0 }] })
  t.is((await reportOf(lab.admin, { fromAt: Date.now() + 50, toAt: ALWAYS.toAt })).gpuMs, 0)

  await lab.join('ben')
  await lab.stop('ben')
  const terms = { leaseTtlMs: 1000, renewEveryMs: 200 }
  const ben = await lab.network.start('ben', 'requester', { stateMachine: { terms } })
  const unattended = await lab.hold(ben, tower)
  await lab.stop('ben')
  await eventOf(tower, unattended, 'lease:lapsed')
  const lapsedAt = Date.now()
  await until(() => Date.now() > lapsedAt + 200, 'some time is not billed')
  lab.release()
  await eventOf(tower, unattended, 'lease:ended')
  const hosted = (await tower.provider.history(0, ALWAYS.toAt)).find((each) => each.job === unattended)
  const { startedAt = 0, endedAt = 0, ranMs = 0 } = hosted ?? {}
  t.true(endedAt - startedAt > ranMs)
  t.is(cellsOf(await reportOf(lab.admin))['ben on tower'], endedAt - startedAt)
})

test.serial("a token's machine is counted, and one that withholds its use is named", async (t) => {
  const lab = await gpuLab(t)
  const anna = lab.admin
  const ben = await lab.join('ben')
  const { id, token } = ben.tokens.create({ mine: true, expiresAt: Date.now() + DAY_MS })
  mkdirSync(join(lab.network.dir, 'pod'), { mode: 0o700 })
  saveMembership(join(lab.network.dir, 'pod'), readToken(token) as Membership)
  const pod = await lab.startWithGpus('pod')
  await until(() => pod.ownerLink.view?.hasJoined === true && areConnected(ben, pod), 'the machine has joined')
  const den = await lab.addProvider('carl', 'den', { shareStatus: 'false' })
  await lab.run(ben, [pod])
  await lab.run(ben, [den])
  await lab.run(anna, [den])

  const report = await reportOf(anna)
  t.deepEqual(Object.keys(cellsOf(report)).sort(), ['anna on den', 'ben on pod'])
  t.is(report.machines.find(({ peer }) => peer === pod.peer)?.owner, 'ben')
  t.deepEqual(missingOf(report), [`${den.peer} carl only-yours`])
  t.deepEqual(Object.keys(cellsOf(await reportOf(ben))).sort(), ['ben on den', 'ben on pod'])

  den.people.ban('member:anna')
  await ben.tokens.revoke(id)
  const later = await reportOf(anna)
  t.deepEqual(missingOf(later), [`${den.peer} carl refused`])
  t.like(later, { gpuMs: 0, departedTokenMachines: 1 })
})
