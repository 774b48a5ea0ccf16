/** A deputy works in each kind of network, and on a confined host. */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { NEEDS, test } from '../guarantees/_test.ts'
import { Stage, NEEDS as STAGE_NEEDS, test as stageTest } from '../local/_stage.ts'
import { until } from '../local/process.ts'
import type { Variables } from '../rootless/command.ts'
import { DeputyLab, SMALL_JOB } from './_lab.ts'

const JOB = ['--on=@deputy', 'run', '-dy', '--name=night', '--wait=5m', ...SMALL_JOB, '--', 'echo 42 > answer.txt']
/** It is also the only provider. */
const CONFINED = { SWARM_CONFINE: 'true', SWARM_OFFER: 'true' }

const ROWS: Array<{ network: 'private' | 'managed'; host: Variables; dismissal: string[]; by: string }> = [
  { network: 'managed', host: CONFINED, by: 'laptop', dismissal: ['network', 'remove', 'ben', '--yes'] },
  { network: 'private', host: {}, by: 'host', dismissal: ['ban', 'PEER'] }
]

for (const { network, host, by, dismissal } of ROWS)
  test(`${NEEDS} a member's deputy in a ${network} network${host === CONFINED ? ', on a confined host' : ''}`, async (t) => {
    const lab = new DeputyLab()
    t.teardown(async () => await lab.down())
    const provider = host === CONFINED ? 'host' : 'gpu'
    const providers = host === CONFINED ? [] : [provider]
    await lab.up({ network, providers, usesDeputy: false, env: (name) => (name === 'host' ? host : {}) })
    const ben = await lab.add('ben', { SWARM_OFFER: 'false' })
    const { peer } = await ben.json<{ peer: string }>('status')
    await lab.useDeputy(ben)
    const submitted = await ben.swarm(...JOB)
    t.is(submitted.code, 0, submitted.stderr + lab.deputyLogs())
    await lab.stop(ben)
    await lab.stop(lab.host)
    await lab.until('the deputy to stop with its host', () => lab.deputyPids().length === 0, 15_000)
    await lab.start(lab.host)
    await lab.until('the deputy to return', () => lab.deputyPids().length > 0, 30_000)
    await lab.start(ben)
    await lab.until('the host to respond', async () => (await ben.swarm('job', 'wait', 'night')).code === 0, 90_000)
    await ben.ok('job', 'result', 'night', '--output', 'night')
    t.is(readFileSync(join(ben.place.project, 'night', provider, 'answer.txt'), 'utf8'), '42\n')
    await lab.machine(by).ok(...dismissal.map((word) => word.replace('PEER', peer)))
    await lab.until('the deputy to stop', () => lab.deputyPids().length === 0, 60_000)
    t.is(lab.deputyFolders().length, 1)
  })

stageTest(`${STAGE_NEEDS} the laptop, the host and the provider are each behind NAT`, async (t) => {
  const stage = await Stage.up({ providers: 1, requesters: 2, seed: 117, homes: { nat: 'easy', meetingPoints: 1 } })
  t.teardown(async () => await stage.down())
  const laptop = stage.requesters[0]!
  const host = stage.requesters[1]!
  const provider = stage.providers[0]!
  const project = stage.folder('')
  const ok = async (node: typeof laptop, ...args: string[]): Promise<string> => {
    const { code, stdout, stderr } = await stage.start(node, args, project).ended
    t.is(code, 0, `${args.join(' ')}\n${stdout}${stderr}`)
    return stdout
  }
  for (const friend of [host, provider])
    await ok(laptop, 'join', /swarm-friend-\w+/.exec(await ok(friend, 'invite', 'laptop'))?.[0] ?? '')
  await ok(host, 'provider', 'set', '--deputies', 'friends')
  await ok(laptop, 'deputy', 'use', stage.peerOf(host), '--yes')
  await ok(laptop, ...JOB)
  await stage.testnet.stop(laptop)
  const hasResult = async (): Promise<true | undefined> =>
    /"uncollected": ?1/.test(await ok(host, 'provider', 'deputies', '--json')) || undefined
  await until('the result to reach the deputy', hasResult, 120_000, 2000)
  await stage.testnet.start(laptop)
  await ok(laptop, 'job', 'result', 'night', '--output', 'night')
  t.is(readFileSync(join(project, 'night', provider.name, 'answer.txt'), 'utf8'), '42\n')
})
