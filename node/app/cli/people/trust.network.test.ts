import test from 'ava'
import { swarmVersion } from '../../../core/installation.ts'
import { needs, TestNetwork, unit } from '../../../jobs/running/_network.ts'
import { partsOf } from '../../../jobs/running/deletion/_markers.ts'
import { serveApi } from '../../http/server.ts'
import { socketPath } from '../../http/socket.ts'
import { makePlace, start } from '../_harness.ts'

test('a long job at a stranger whose GPU cannot be measured is planned only after `swarm trust`', async (t) => {
  const network = await TestNetwork.create(t, { program: async () => 0 })
  const rita = await network.start('rita', 'requester', {}, { monthlyLimit: '50TEST' })
  const settings = {
    units: [{ ...unit, unit: 'GPU-0', model: 'h100', vramMib: 81_920, memoryGb: 80 }],
    diskMib: 10_000,
    versions: { swarm: swarmVersion(), ray: '2.60.0', python: '3.11', arch: 'x64' }
  }
  const anna = await network.start('anna', 'provider', { settings }, { price: '0.40TEST' })
  // A dry run needs no chain.
  const address = `0x${'1'.repeat(40)}`
  const wallet = { chain: 'local', currency: 'TEST', address, payee: { receiver: address, authorizer: address } }
  for (const node of [rita, anna]) partsOf(node).interpreter.report({ type: 'wallet', wallet })

  const { dataDir, workDir, env } = makePlace(t)
  const options = { version: swarmVersion(), explain: async () => [], shutdown: async () => {}, onFault: t.log }
  t.teardown((await serveApi(rita, { ...options, socket: socketPath(dataDir) })).close)
  const trust = async (...args: string[]) => await start(['trust', ...args], { cwd: workDir, env }).ended
  const plan = async (): Promise<string> => {
    const gpus = { models: [], minMemoryGb: 0, maxMemoryGb: 0, count: 1 }
    const tenHours = { ...needs, nodes: 1, gpus, durationMs: 36e6, termMs: 36e6 }
    const { job } = await rita.submit(await network.submission(undefined, { needs: tenHours, dryRun: true }))
    await rita.wait(job)
    return rita.job(job).outcome?.detail ?? ''
  }

  t.regex((await trust(anna.peer, '5USD')).stderr, /pays in TEST/)
  t.regex((await trust(anna.peer, '5')).stderr, /not an amount of money/)
  t.regex(await plan(), new RegExp(`swarm trust ${anna.peer} AMOUNT`))
  t.regex((await trust(anna.peer, '5TEST')).stdout, /allowance {2}5.00 TEST \(set by you\), 5.00 TEST left/)
  t.regex(await plan(), /has not passed this node's benchmark/)
  const { stdout } = await trust()
  t.regex(stdout, /the benchmark did not run/)
  const advice = /to pay anyway: swarm trust (.*)/.exec(stdout)?.[1] ?? ''
  t.like(JSON.parse((await trust(...advice.split(' '), '--json')).stdout), {
    providers: [{ allowanceMicro: 5_000_000 }]
  })
  t.regex(await plan(), /^dry run/)
})
