import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import test, { type ExecutionContext } from 'ava'
import { readConfigFile } from '../../../core/config/file.ts'
import { swarmVersion } from '../../../core/installation.ts'
import { openMonthlyLimit } from '../../../jobs/limit/monthly-limit.ts'
import { TestNetwork } from '../../../jobs/running/_network.ts'
import { serveApi } from '../../http/server.ts'
import { socketPath } from '../../http/socket.ts'
import { startAgent } from '../../mcp/_agent.ts'
import { makePlace, start } from '../_harness.ts'

/** A requester, and a provider that bills it in statements. */
async function market(t: ExecutionContext, flags: Record<string, string> = {}) {
  t.timeout(300_000)
  const network = await TestNetwork.create(t, { program: async () => await sleep(500, 0) })
  const node = await network.start('rita', 'requester', {}, flags)
  const anna = await network.start('anna', 'provider', {}, { price: '0.40USD', allow: node.peer })
  const { dataDir, workDir, env } = makePlace(t)
  writeFileSync(join(workDir, 'main.py'), '')
  const options = { version: swarmVersion(), explain: async () => [], shutdown: async () => {}, onFault: t.log }
  t.teardown((await serveApi(node, { ...options, socket: socketPath(dataDir) })).close)
  const swarm = async (line: string) => {
    const ended = await start(line.split(' '), { cwd: workDir, env }).ended
    if (ended.code !== 0) t.log(line, ended.stdout, ended.stderr)
    return ended
  }
  const run = async (more: string) => await swarm(`run --only ${anna.peer} ${more} -- python main.py`)
  const saved = (): unknown => readConfigFile(join(network.dir, 'rita', 'config.json'))['monthlyLimit']
  return { node, anna, swarm, run, saved, workDir, env }
}

test.serial('a job spends money only under a monthly limit, and only if its own limit allows that', async (t) => {
  const { node, swarm, run, saved } = await market(t)
  t.regex((await run('--dry-run')).stderr, /swarm limit/)
  t.not((await swarm('limit 50')).code, 0)
  t.regex((await swarm('limit 50usd')).stdout, /^limit {2}50.00 USD per month\nspent {2}nothing in/)
  t.is(saved(), '50.00 USD')
  for (const price of ['100', '0.39USD']) t.is((await run(`--dry-run --max-price ${price}`)).code, 121, price)

  const { month } = node.limit.view()
  const paid = await run('--max-price 0.40USD --output out')
  t.is(paid.code, 0)
  t.regex(paid.stderr, /cost: 0.40 USD per hour.*anna bills you in a statement.*closed laptop/s)
  const [, billed] = /of unit time, ([\d.]+) USD/.exec(paid.stderr) ?? []
  const spent = [{ micro: Math.round(Number(billed) * 1e6), currency: 'USD' }]
  const off = JSON.parse((await swarm('limit off --json')).stdout) as { month: string }
  // A month that has begun meanwhile has only a part of the cost.
  t.like(off, { limit: undefined, ...(off.month === month && { spent }) })
  t.is(saved(), undefined)
  t.is((await run('--dry-run')).code, 121)
})

test.serial('an agent spends money only if its budget names the currency', async (t) => {
  const { node, anna, workDir, env } = await market(t, { monthlyLimit: '50USD' })
  const job = { command: 'python main.py', folder: workDir, only: anna.peer }
  for (const [budget, cause] of [
    ['5', 'no-provider'],
    ['5USD', 'succeeded']
  ]) {
    const { call } = await startAgent(t, workDir, env, budget)
    t.log(await call('run', job))
    t.like(await node.wait(node.jobs()[0]!.job), { outcome: { cause } })
  }
})

test.serial('the monthly limit binds a map that may cost more, and the map names it', async (t) => {
  const { node, anna, swarm } = await market(t, { monthlyLimit: '0.001USD' })
  const { code, stdout, stderr } = await swarm(`map 1..2 --only ${anna.peer} --max-cost 5USD -- echo {}`)
  t.not(code, 0)
  t.regex(stdout + stderr, /too little is left of the monthly limit/)
  t.true(node.jobs().length < 10)
  t.deepEqual(node.limit.view().spent, [])
})

test.serial('a budget below the price is named, with what a replica would cost', async (t) => {
  const { swarm, anna, run } = await market(t, { monthlyLimit: '50USD' })
  await run('--dry-run')
  const { stderr } = await swarm(`serve --only ${anna.peer} --budget 0.10USD --port 8000 -- python main.py`)
  t.regex(stderr, /not running: .*a replica would cost 0.40 USD per hour, but --budget leaves 0.10 USD/)
  t.notRegex(stderr, /fix the program|free provider/)
})

test('a node with a project key gets no limit', (t) => {
  const open = (monthlyLimit: string | undefined) =>
    openMonthlyLimit({
      config: { dataDir: makePlace(t).dataDir, projectKey: 'key', monthlyLimit },
      isPrivate: false,
      stateOf: () => t.fail(),
      report: () => {},
      now: Date.now
    })
  t.throws(() => open('5USD'), { code: 'ERR_LIMIT_REFUSED' })
  t.throws(() => open(undefined).set({ micro: 1, currency: 'USD' }), { code: 'ERR_LIMIT_REFUSED' })
})

test.serial('a detached job has its price and its own limit, also in JSON', async (t) => {
  const { run } = await market(t, { monthlyLimit: '50USD' })
  await run('--dry-run')
  const { stdout, stderr } = await run('--detach --json --max-cost 1USD')
  t.like(JSON.parse(stdout), { prices: [{ currency: 'USD', highestMicro: 400_000 }], maxCostMicro: 1_000_000 })
  t.regex(stderr, /--max-cost \(1.00 USD\) pays for about 2 h 29 min/)
})
