import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import test, { type ExecutionContext } from 'ava'
import { swarmVersion } from '../../../core/installation.ts'
import { saveNetworkSecret, newSecret } from '../../../core/networks/networks.ts'
import { until } from '../../../machine/privileged/host/wait.ts'
import type { SwarmNode } from '../../../jobs/node.ts'
import { MID_MONTH_CLOCK, needs, TestNetwork } from '../../../jobs/running/_network.ts'
import { backUp, restore } from '../../backup/_backups.ts'
import { serveApi } from '../../http/server.ts'
import { socketPath } from '../../http/socket.ts'
import { type Ended, makePlace, swarm } from '../_harness.ts'

async function cliOf(t: ExecutionContext, node: SwarmNode, cwd: string): Promise<(line: string) => Promise<Ended>> {
  const { dataDir, env } = makePlace(t)
  const options = { version: swarmVersion(), explain: async () => [], shutdown: async () => {}, onFault: t.log }
  t.teardown((await serveApi(node, { ...options, socket: socketPath(dataDir) })).close)
  return async (line) => await swarm(line.split(' '), { cwd, env })
}

test("a friend's job is billed, checked and marked after both left the network, and the mark is in a backup", async (t) => {
  t.timeout(300_000)
  const network = await TestNetwork.create(t, { program: async () => await sleep(300, 0) }, { clock: MID_MONTH_CLOCK })
  // At this price a millisecond costs a millionth.
  let lab = await network.start('lab', 'provider', {}, { price: '3.60USD', chargeFriends: 'true' })
  let anna = await network.start('anna', 'requester', {}, { monthlyLimit: '50USD' })
  await anna.people.join(lab.people.invite('anna', MID_MONTH_CLOCK.wallMs() + 60_000), 'lab')
  const { job } = await anna.submit(await network.submission(undefined, { needs: { ...needs, nodes: 1 } }))
  t.like(await anna.wait(job), { outcome: { cause: 'succeeded' } })
  for await (const { event } of lab.events({ job, sinceAt: 0 })) if (event === 'receipt:countersigned') break
  const { unitMs: micro, endedAt } = (await Array.fromAsync(anna.receipts()))[0]!
  const month = new Date(endedAt).toISOString().slice(0, 7)
  t.true(micro > 0)

  await Promise.all([lab.close(), anna.close()])
  network.nodes.clear()
  lab = await network.start('lab', 'provider', {}, { network: 'second' })
  anna = await network.start('anna', 'requester', {}, { network: 'third' })

  const atLab = await cliOf(t, lab, network.dir)
  const atAnna = await cliOf(t, anna, network.dir)
  const written = await atLab(`bill anna --month ${month}`)
  t.is(
    Number(/anna owes you (\S+) USD/.exec(written.stdout)?.[1]),
    (Math.round(micro / 1e4) * 1e4 || micro) / 1e6,
    written.stderr
  )
  const file = /saved (\S+)/.exec(written.stderr)?.[1] ?? ''
  t.like((await lab.bills.earnings()).months, [{ money: [{ earnedMicro: micro, receivableMicro: micro }] }])
  t.like((await anna.bills.earnings()).months, [{ money: [{ spentMicro: micro, payableMicro: micro }] }])
  t.regex((await atAnna(`bill check ${file}`)).stdout, /^valid .*you owe lab 0\.\d+ USD/)
  writeFileSync(join(network.dir, 'edited'), readFileSync(join(network.dir, file), 'utf8').replaceAll('"USD"', '"EUR"'))
  t.is((await atAnna('bill check edited')).code, 125)
  t.is((await atAnna('bill paid edited')).code, 2)
  t.regex((await atLab(`bill paid ${file}`)).stdout, /marked 1 receipt with anna as paid/)

  await lab.close()
  network.nodes.delete('lab')
  await backUp(join(network.dir, 'lab'), join(network.dir, 'lab.age'))
  await restore(join(network.dir, 'lab.age'), join(network.dir, 'new'))
  const { receipts, paid } = await (await network.start('new', 'provider')).bills.statement('anna', month)
  t.deepEqual([receipts.length, paid.length], [0, 1])
})

test('a lab bills its members and a removed friend by name, also after a restart without them', async (t) => {
  t.timeout(300_000)
  const network = await TestNetwork.create(t, { program: async () => await sleep(300, 0) }, { clock: MID_MONTH_CLOCK })
  const secret = newSecret()
  for (const name of ['lab', 'anna', 'ben'])
    saveNetworkSecret(join(network.dir, name), network.name, { secret, addresses: [] })
  let lab = await network.start('lab', 'provider', {}, { price: '3.60USD', chargeFriends: 'true' })
  const anna = await network.start('anna', 'requester', {}, { monthlyLimit: '50USD' })
  const ben = await network.start('ben', 'requester', {}, { monthlyLimit: '50USD' })
  await ben.people.join(lab.people.invite('benjamin', MID_MONTH_CLOCK.wallMs() + 60_000), 'lab')
  const owed: number[] = []
  for (const member of [anna, ben]) {
    const { job } = await member.submit(await network.submission(undefined, { needs: { ...needs, nodes: 1 } }))
    t.like(await member.wait(job), { outcome: { cause: 'succeeded' } })
    for await (const { event } of lab.events({ job, sinceAt: 0 })) if (event === 'receipt:countersigned') break
    owed.push((await Array.fromAsync(member.receipts()))[0]!.amountMicro)
  }
  t.true(await until(() => lab.people.parties.of(anna.peer).name !== anna.peer, 30_000, 20))
  t.is(anna.people.parties.of(lab.peer).name, `"lab" (unverified, …${lab.peer.slice(-8)})`)
  const removal = await (await cliOf(t, lab, network.dir))('friend remove benjamin')
  t.regex(removal.stderr, /benjamin owes you \S+ USD.*swarm bill benjamin --month/)

  await Promise.all([lab.close(), anna.close(), ben.close()])
  network.nodes.clear()
  lab = await network.start('lab', 'provider')
  const atLab = await cliOf(t, lab, network.dir)
  const name = `"anna" (unverified, …${anna.peer.slice(-8)})`
  const month = new Date(MID_MONTH_CLOCK.wallMs()).toISOString().slice(0, 7)
  for (const line of ['earnings', 'receipts', `provider history --month ${month}`, 'bill --all']) {
    const { stdout } = await atLab(line)
    t.true(stdout.includes(name) && stdout.includes('benjamin'), `${line}: ${stdout}`)
  }
  const { statements } = JSON.parse((await atLab('bill --all --json')).stdout)
  t.like(statements, [
    { name, peers: [anna.peer], totals: [{ netMicro: owed[0] }] },
    { name: 'benjamin', peers: [ben.peer], totals: [{ netMicro: owed[1] }] }
  ])
  for (const [at, who] of ['anna', 'benjamin'].entries())
    t.deepEqual(JSON.parse((await atLab(`bill ${who} --json`)).stdout), statements[at])
  t.regex(statements[0].file, /^statement-anna-unverified-[\w-]+\.json$/)
  t.is((await atLab('bill --all --csv')).stdout.trim().split('\n').length, 3)
  t.regex((await atLab(`bill paid ${statements[1].file}`)).stdout, /1 receipt with benjamin/)
  t.regex((await atLab('bill --all --month 2020-01')).stdout, /nothing to bill in 2020-01/)
  for (const line of ['bill', 'bill anna --all', 'bill nobody']) t.not((await atLab(line)).code, 0, line)
  t.regex((await atLab('limit 5 usd')).stdout, /5\.00 USD per month/)
  t.is((await atLab('limit 5 0USD')).code, 2)
})
