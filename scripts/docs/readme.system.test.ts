/**
 * Runs the commands of the README in network namespaces, as a newcomer would type them: the demo, two machines that
 * offer GPUs, and a friend who runs a script on both. `adapt` changes what has to be different here.
 */
import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import type { ExecutionContext } from 'ava'
import { withTimeout } from '../../testnet/local/_running.ts'
import { NEEDS, test as it } from '../../testnet/local/_stage.ts'
import type { NodePlan } from '../../testnet/local/plan.ts'
import { Testnet } from '../../testnet/local/testnet.ts'
import { ROOT } from '../root.ts'
import { clone, onScreen, shell, withTerminal } from './_shell.ts'
import { codeBlocks } from './markdown.ts'
import { commandsOf, readmeBlock } from './readme.ts'
import { missingLines } from './transcript.ts'

/** Replaces parts of commands. @param pairs each part, which must be in the commands, and its replacement */
function adapt(t: ExecutionContext, commands: string[], pairs: Array<[string | RegExp, string]>): string[] {
  return pairs.reduce((lines, [written, here]) => {
    const changed = lines.map((line) => line.replace(written, here))
    t.notDeepEqual(changed, lines, `${written} is in the README`)
    return changed
  }, commands)
}

it(`${NEEDS} the README's demo trains a model and writes the result`, async (t) => {
  t.timeout(600_000)
  const folder = clone(t)
  const demo = commandsOf(readmeBlock(/npm run demo/)).filter((command) => command.includes('demo'))
  // A demo that the developer keeps running has the default directory.
  const here = adapt(t, demo, [['npm run demo', `npm run demo -- --dir ${join(folder, 'net')}`]])
  const { code, stdout, stderr } = await shell(folder, here, {}).ended
  t.is(code, 0, `${stdout}\n${stderr}`)
  t.true(
    readdirSync(join(folder, 'demo-output'), { recursive: true }).some((name) => String(name).endsWith('weights.npy'))
  )
})

it(`${NEEDS} with the README's commands two machines offer GPUs, and a friend runs a script on both`, async (t) => {
  t.timeout(600_000)
  const folder = clone(t)
  const testnet = await Testnet.up({
    dir: join(folder, 'net'),
    providers: 0,
    requesters: 3,
    seed: 5,
    isTemporary: true
  })
  const [one, two, user] = testnet.nodes as [NodePlan, NodePlan, NodePlan]
  t.teardown(async () => {
    for (const { env, namespace } of [user, one, two])
      await shell(folder, ['scripts/swarm stop --force'], env, namespace).ended
    await testnet.down()
  })
  // The nodes are stopped, and the README's commands use their networks, addresses and data folders.
  for (const node of [one, two, user]) await testnet.stop(node)

  const offer = commandsOf(readmeBlock(/^sudo scripts\/swarm setup/m)).filter((command) => command !== 'npm ci')
  const invitations: string[] = []
  for (const { env, namespace } of [one, two]) {
    const { SWARM_OFFER: _, ...own } = env
    const small = { SWARM_CLAIM_GPUS: 'RTX4090:24GB:1', SWARM_CPUS: '1', SWARM_MEMORY_MIB: '2048' }
    const { code, stdout, stderr } = await shell(folder, offer, { ...own, ...small }, namespace).ended
    t.is(code, 0, stderr)
    invitations.push(/swarm-friend-\w+/.exec(stdout)?.[0] ?? '')
  }

  const commands = commandsOf(readmeBlock(/^swarm join/m)).filter((command) => command !== 'npm ci')
  const run = adapt(t, commands, [
    [/^swarm join swarm-friend-…$/, invitations.map((text) => `swarm join ${text}`).join('\n')],
    ['swarm run ', 'swarm run --accept-claimed --yes ']
  ])
  const ran = shell(folder, ['exec 2>&1', ...run.map(withTerminal)], user.env, user.namespace)
  const { code, stdout } = await withTimeout(
    ran.ended,
    () => `the script to end; the output was:\n${ran.stdout}\n${ran.stderr}`
  )
  t.is(code, 0, stdout)
  const shown = codeBlocks(readFileSync(join(ROOT, 'README.md'), 'utf8')).find(({ language }) => language === 'text')
  t.deepEqual(missingLines(shown?.text ?? 'no output', onScreen(stdout), ['ben', one.name, two.name]), [], stdout)
  const results = readdirSync(join(folder, 'out'), { recursive: true }).map(String)
  t.is(results.filter((name) => name.endsWith('weights.npy')).length, 1)
  t.regex(readFileSync(join(folder, 'out', results.find((name) => name.endsWith('log.txt')) ?? ''), 'utf8'), /epoch/)
})

it(`${NEEDS} the README's commands found a lab, and print an invitation to it`, async (t) => {
  const folder = clone(t)
  const env = {
    SWARM_DATA_DIR: join(folder, 'data'),
    SWARM_PROFILE: 'testnet',
    SWARM_MDNS: 'false',
    SWARM_OFFER: 'false',
    SWARM_LISTEN: '/ip4/127.0.0.1/tcp/0'
  }
  t.teardown(async () => void (await shell(folder, ['scripts/swarm stop --force'], env).ended))
  const commands = commandsOf(readmeBlock(/swarm network new/))
  const here = adapt(t, commands, [['new lab', 'new lab --key lab.key']])
  const { code, stdout, stderr } = await shell(folder, here, env).ended
  t.is(code, 0, stderr)
  t.regex(stdout, /^swarm:\/\/member\/lab#/m)
})
