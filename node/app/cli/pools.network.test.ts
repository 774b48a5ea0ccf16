import { join } from 'node:path'
import test from 'ava'
import { swarmVersion } from '../../core/installation.ts'
import { testPool } from '../../jobs/pool/_pool.ts'
import { needs } from '../../jobs/running/_network.ts'
import { Placement } from '../../workloads/studies/placement.ts'
import { serveApi } from '../http/server.ts'
import { socketPath } from '../http/socket.ts'
import { makePlace, swarm } from './_harness.ts'
import { ownPools } from '../../jobs/pool-listing.ts'

test('dry runs and studies count what a pool can start, and lists show it as one entry with its problem', async (t) => {
  const { network, owner, cluster, soon } = await testPool(t, { file: { max: 2, idle: '1h' } })
  const { workDir: cwd, env } = makePlace(t)
  const dataDir = join(network.dir, 'owner')
  const server = await serveApi(owner, {
    socket: socketPath(dataDir),
    version: swarmVersion(),
    explain: async () => [],
    shutdown: async () => {},
    onFault: (error: unknown) => t.log(error)
  })
  t.teardown(server.close)
  const cli = async (...args: string[]) => await swarm(args, { cwd, env: { ...env, SWARM_DATA_DIR: dataDir } })
  const run = async (...flags: string[]) =>
    await cli('run', '--only', 'mine', '--timeout', 'bids=30s', ...flags, '--', 'true')
  const pool = () => ownPools(owner.tokens.view)?.[0]
  const one = await network.submission(undefined, { needs: { ...needs, nodes: 1 }, only: 'mine' })

  t.like(JSON.parse((await run('--dry-run', '--json', '--nodes', '2')).stdout), { exitCode: 0, poolStarts: 2 })
  t.is(cluster.slots.size, 0)
  const placement = new Placement()
  const searching = new AbortController()
  const rules = { check: async () => ({ audience: undefined }) } as never
  await placement.watch(
    { providers: owner.providers.bind(owner), datasetRules: rules },
    one,
    '',
    searching.signal,
    () => {
      if (placement.leases.size > 0) searching.abort()
    }
  )
  t.is(placement.slots, 2)

  t.like(await owner.wait((await owner.submit(one)).job), { outcome: { cause: 'succeeded' } })
  await soon(() => pool()?.idle === 1)
  const tooMany = await run('--dry-run', '--nodes', '3')
  t.is(tooMany.code, 121)
  t.regex(tooMany.stderr, /there are at most 2/)

  cluster.refusal = 'exceeded quota'
  const failed = await run('--nodes', '2')
  t.is(failed.code, 121)
  t.regex(failed.stderr, /a pool is starting 1 provider .*a pool cannot start providers: exceeded quota/s)
  t.notRegex(failed.stderr, /is busy/)
  await soon(() => pool()?.problem !== undefined)
  for (const { stdout, stderr } of await Promise.all([cli('providers'), cli('status'), cli('token', 'list')])) {
    t.regex(stdout + stderr, /1 of 2 providers.*exceeded quota/)
    t.notRegex(stdout, /provider-0/)
  }
})
