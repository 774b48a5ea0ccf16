import { statSync } from 'node:fs'
import { registerHooks } from 'node:module'
import { join } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import test from 'ava'

const PAYOUT = '0x5aAeb6053F3E94C9b9A09f33669435E7Ef1BeAed'
const OTHER = '0xfB6916095ca1df60bB79Ce92cE3Ea74c37c5d359'

let isLibraryLoaded = false
registerHooks({
  resolve(specifier, context, next) {
    isLibraryLoaded ||= specifier.startsWith('micro-eth-signer')
    return next(specifier, context)
  }
})
// After the hook, so that it sees their imports.
const { startAnvil } = await import('../../../core/chain/_anvil.ts')
const { swarmVersion } = await import('../../../core/installation.ts')
const { needs, TestNetwork } = await import('../../../jobs/running/_network.ts')
const { backUp, restore } = await import('../../backup/_backups.ts')
const { serveApi } = await import('../../http/server.ts')
const { socketPath } = await import('../../http/socket.ts')
const { makePlace, swarm } = await import('../_harness.ts')

test('a wallet is loaded only when set up, pays for jobs, and gets its deposits back at once or after a restore', async (t) => {
  t.timeout(300_000)
  const anvil = await startAnvil()
  t.teardown(anvil.close)
  const network = await TestNetwork.create(t, { program: async () => await delay(500, 0) })
  const ben = await network.start('ben', 'provider', {}, { price: '3.60TEST' })
  const anna = await network.start('anna', 'requester', {}, { monthlyLimit: '10TEST' })
  const place = makePlace(t)
  const server = await serveApi(anna, {
    socket: socketPath(place.dataDir),
    version: swarmVersion(),
    explain: async () => [],
    shutdown: async () => {},
    onFault: (error: unknown) => t.log(error)
  })
  t.teardown(server.close)
  const wallet = async (words: string, input = ''): ReturnType<typeof swarm> =>
    await swarm(['wallet', ...words.split(' ')], { cwd: place.workDir, env: place.env, input })
  t.regex((await wallet('claim')).stderr, /no wallet: create one with `swarm wallet setup/)
  t.false(isLibraryLoaded)

  const made = await wallet('setup --chain local --rpc -', `${anvil.url}/?key=secret\n`)
  t.regex(made.stdout, /^chain +local \(test tokens\), through 127.0.0.1:\d+$/m)
  t.regex(made.stderr, /swarm backup.*costs a fee/s)
  t.true(isLibraryLoaded)
  const { address } = anna.wallet.info!
  await anvil.fund(address, 5_000_000)
  await anvil.fund((await ben.wallet.setup({ chain: 'local', rpc: anvil.url, payout: PAYOUT })).address, 0)

  const run = async (): Promise<string> => {
    const { job } = await anna.submit(await network.submission(undefined, { needs: { ...needs, nodes: 1 } }))
    t.like(await anna.wait(job), { outcome: { cause: 'succeeded' } })
    return job
  }
  // 3.60 an hour is a millionth per millisecond.
  const billedMicro = async (): Promise<number> =>
    (await Array.fromAsync(anna.receipts())).reduce((sum, { unitMs }) => sum + unitMs, 0)
  await run()
  t.regex((await wallet('withdraw')).stdout, /^….{8} refunded (0\.\d+ TEST)\n\1 is back in the wallet\n$/)
  t.is(await anvil.tokensOf(address), 5_000_000 - (await billedMicro()))

  const job = await run()
  for await (const { event } of ben.events({ job, sinceAt: 0 })) if (event === 'receipt:countersigned') break
  const costMicro = await billedMicro()
  await ben.close()
  t.is(await anvil.tokensOf(PAYOUT), costMicro)

  t.regex((await wallet(`send all ${PAYOUT}`)).stderr, /nothing was sent/)
  t.regex((await wallet(`send 1 test ${OTHER} --yes`)).stdout, /^sent 1.00 TEST/)
  await anvil.fund(address, 1_000_000)
  await anvil.call('anvil_setBalance', address, '0x0')
  const failed = await wallet('withdraw --json')
  t.not(failed.code, 0)
  t.regex(failed.stdout, /ETH/)
  await anvil.fund(address, 0)
  t.regex(
    (await wallet('withdraw')).stdout,
    /^[\d.]+ TEST returns from .+ after .+\n {2}no immediate refund: the provider is offline/
  )

  await anna.close()
  network.nodes.clear()
  await backUp(join(network.dir, 'anna'), join(place.dir, 'node.age'))
  await restore(join(place.dir, 'node.age'), join(network.dir, 'restored'))
  t.is(statSync(join(network.dir, 'restored/wallet.key')).mode & 0o777, 0o600)
  await anvil.skip(7 * 86_400_000)
  const restored = await network.start('restored', 'requester')
  for await (const { event } of restored.events({ sinceAt: 0 })) if (event === 'wallet:withdrawn') break
  t.is(await anvil.tokensOf(address), 5_000_000 - costMicro)
})
