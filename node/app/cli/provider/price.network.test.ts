import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import test, { type ExecutionContext } from 'ava'
import { loadConfig } from '../../../core/config/index.ts'
import { swarmVersion } from '../../../core/installation.ts'
import { configuredPrice } from '../../../core/offering/price.ts'
import type { SwarmNode } from '../../../jobs/node.ts'
import { testPool } from '../../../jobs/pool/_pool.ts'
import { MID_MONTH_CLOCK, needs, TestNetwork } from '../../../jobs/running/_network.ts'
import { serveApi } from '../../http/server.ts'
import { socketPath } from '../../http/socket.ts'
import { ProviderPatchSchema } from '../../schema/status.ts'
import { type Ended, makePlace, swarm } from '../_harness.ts'

async function cliOf(t: ExecutionContext, node: SwarmNode): Promise<(line: string) => Promise<Ended>> {
  const { workDir: cwd, env } = makePlace(t)
  const { dataDir } = await node.status()
  const server = await serveApi(node, {
    socket: socketPath(dataDir),
    version: swarmVersion(),
    explain: async () => [],
    shutdown: async () => {},
    onFault: (error: unknown) => t.log(error)
  })
  t.teardown(server.close)
  return async (line) => await swarm(line.split(' '), { cwd, env: { ...env, SWARM_DATA_DIR: dataDir } })
}

test.serial('a price in a currency is applied and saved, and a bare number means credits again', async (t) => {
  const network = await TestNetwork.create(t, { program: async () => 0 })
  const node = await network.start('lab', 'provider')
  const cli = await cliOf(t, node)
  const saved = (flags = {}): unknown =>
    configuredPrice(loadConfig({ dataDir: join(network.dir, 'lab'), ...flags }, {}).config)

  const { stderr } = await cli('provider set --price 0.40usd')
  t.regex(stderr, /strangers' jobs are refused.*wallet setup.*price: 0.40 USD per GPU hour, free for friends/s)
  t.deepEqual(saved({ priceMicroPerGpuHour: 9_000_000 }), { priceMicroPerGpuHour: 400_000, currency: 'USD' })
  t.regex((await cli('provider set --allow friends')).stderr, /nobody pays the price/)
  t.regex((await cli('provider set --charge-friends on')).stderr, /0.40 USD per GPU hour, also for friends/)
  t.regex((await cli('provider set --price 1USDC')).stderr, /is not a price/)
  t.false(ProviderPatchSchema.safeParse({ currency: 'USD' }).success)

  t.regex((await cli('provider set --price 5')).stderr, /price: 5 credits per hour/)
  t.deepEqual(saved(), { priceMicroPerGpuHour: 5_000_000 })
})

test.serial('without a running node, a change of the price names its unit too', async (t) => {
  const { workDir: cwd, env } = makePlace(t)
  const set = async (flags: string): Promise<string> =>
    (await swarm(`provider set ${flags}`.split(' '), { cwd, env })).stderr
  t.regex(await set('--price 0.40USD --charge-friends on'), /price: 0.40 USD per GPU hour, also for friends/)
  t.regex(await set('--price 5 usd'), /without a space: 5USD/)
  t.regex(await set('--price 0.50'), /price: 0.5 credits per hour/)
})

test.serial("the history keeps money apart from credits, and the owner's other machine pays nothing", async (t) => {
  const network = await TestNetwork.create(t, { program: async () => await sleep(50, 0) }, { clock: MID_MONTH_CLOCK })
  const requester = await network.start('ben', 'requester', {}, { monthlyLimit: '5EUR' })
  const { peer } = await requester.status()
  const provider = await network.start('lab', 'provider', {}, { price: '3.6EUR', chargeFriends: 'true', allow: peer })
  const only = (await provider.status()).peer
  const run = async (): Promise<void> => {
    const { job } = await requester.submit(await network.submission(undefined, { needs: { ...needs, nodes: 1 }, only }))
    t.like(await requester.wait(job), { outcome: { cause: 'succeeded' } })
  }
  await run()
  provider.people.setOwn(peer, true)
  await run()

  const [paid, own] = await provider.provider.history(0, Number.MAX_SAFE_INTEGER)
  t.like(paid, { amountMicro: 0, money: { micro: paid?.ranMs, currency: 'EUR' } })
  t.like(own, { amountMicro: 0, money: undefined })
  const month = new Date(MID_MONTH_CLOCK.wallMs()).toISOString().slice(0, 7)
  const { stdout, stderr } = await (await cliOf(t, provider))(`provider history --month ${month}`)
  t.regex(stdout, /CHARGED\n.* \d\.\d+ EUR\n/)
  t.regex(stderr, / s, \d\.\d+ EUR\n/)
})

test.serial('a pool refuses a price in a currency', async (t) => {
  const { network, owner } = await testPool(t)
  const pool = [...network.nodes.values()].find((node) => node !== owner) as SwarmNode
  const { code, stderr } = await (await cliOf(t, pool))('provider set --price 1USD')
  t.log(code, stderr)
  t.is(code, 2)
  t.regex(stderr, /cannot charge money/)
  t.like(pool.provider.view().settings, { offering: true, currency: undefined })
})
