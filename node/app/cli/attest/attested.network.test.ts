/** `--only attested` for each workload, from the commands on. The TPM is software, and the programs never end. */
import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import test, { type ExecutionContext } from 'ava'
import { stringify } from 'yaml'
import { type Membership, saveMembership } from '../../../core/config/membership.ts'
import { swarmVersion } from '../../../core/installation.ts'
import { kernelImage } from '../../../jobs/attestation/evidence/_image.ts'
import { softTpm } from '../../../jobs/attestation/evidence/_tpm.ts'
import { measurementsOf } from '../../../jobs/attestation/evidence/measurements.ts'
import type { JobView } from '../../../jobs/job.ts'
import { TestNetwork, unit } from '../../../jobs/running/_network.ts'
import { readToken } from '../../../jobs/tokens/token.ts'
import type { TokenNode } from '../../../jobs/tokens/token-node.ts'
import { until } from '../../../machine/privileged/host/wait.ts'
import { serveApi } from '../../http/server.ts'
import { socketPath } from '../../http/socket.ts'
import { makePlace, start } from '../_harness.ts'

const TIMEOUT_MS = 120_000
const JOB = { command: 'python main.py', ray: 'none', only: 'attested' }
const FILES = {
  'main.py': '',
  'rows.txt': '1\n',
  'image.efi': kernelImage(),
  'steps.yaml': stringify({ steps: { first: JOB } }),
  'study.yaml': stringify({
    name: 'sweep',
    job: JOB,
    trials: 2,
    space: { x: { type: 'log', min: 0.1, max: 1 } },
    searcher: 'random',
    metric: 'loss'
  })
}

/** `replaces`: it starts another job when one is stopped. */
const ROWS: Record<string, { commands: string[]; replaces?: true }> = {
  job: { commands: ['run --detach --only attested -- python main.py'] },
  'job under the setting': { commands: ['only attested', 'run --detach -- python main.py'] },
  'job with a restricted dataset': {
    commands: ['data add rows rows.txt --only attested', 'run --detach --data rows -- python main.py']
  },
  service: { commands: ['serve --detach --only attested -- python main.py'], replaces: true },
  map: { commands: ['map --detach --only attested 1..3 -- python main.py {}'], replaces: true },
  study: { commands: ['tune --detach study.yaml'] },
  pipeline: { commands: ['run --detach steps.yaml'] }
}

async function setUp(t: ExecutionContext) {
  t.timeout(3 * TIMEOUT_MS)
  const network = await TestNetwork.create(t, { program: () => new Promise(() => {}) })
  const versions = { swarm: swarmVersion(), ray: '2.60.0', python: '3.11', arch: 'x64', dataFiles: '1' }
  const settings = { units: [unit], diskMib: 10_000, versions }
  const cheap = await network.start('cheap', 'provider', { settings })
  const node = await network.start('owner', 'requester')
  const { dataDir, workDir, env } = makePlace(t)
  const options = { version: swarmVersion(), explain: async () => [], shutdown: async () => {}, onFault: t.log }
  t.teardown((await serveApi(node, { ...options, socket: socketPath(dataDir) })).close)
  const swarm = async (line: string): Promise<string> => {
    const { code, stdout, stderr } = await start(line.split(' '), { cwd: workDir, env }).ended
    t.is(code, 0, stderr)
    return stdout
  }

  const { pcr4, pcr11 } = measurementsOf(FILES['image.efi'])
  const tpm = softTpm({ 4: pcr4[0] ?? '', 11: pcr11 })
  for (const [name, content] of Object.entries(FILES)) writeFileSync(join(workDir, name), content)
  writeFileSync(join(workDir, 'machine.json'), JSON.stringify(tpm.identity))
  await swarm('attest add-image v1 image.efi')
  await swarm('attest add-machine rack-1 machine.json')
  const token = readToken(await swarm('token create --attested')) as Membership
  const boot = async (name: string) => {
    mkdirSync(join(network.dir, name), { mode: 0o700 })
    saveMembership(join(network.dir, name), token)
    const booted = await network.start(name, 'provider', { settings, quote: tpm.quote }, { allow: 'me', price: '5' })
    await until(() => node.attestation.view.attested[0]?.peer === booted.peer, TIMEOUT_MS, 20)
    return booted
  }
  return { node, cheap, boot, swarm }
}

for (const [title, { commands, replaces }] of Object.entries(ROWS))
  test.serial(`${title}: only the attested machine hears of it`, async (t) => {
    const { node, cheap, boot, swarm } = await setUp(t)
    const rack = await boot('rack')
    for (const command of commands) await swarm(command)
    const running = () => node.jobs().filter(({ phase }) => phase === 'running')
    t.true(await until(() => running().length === 1, TIMEOUT_MS, 20))
    const [first] = running()
    if (replaces) {
      await node.stop(first?.job ?? '')
      t.true(await until(() => running().some(({ job }) => job !== first?.job), TIMEOUT_MS, 20))
    }
    for (const { job, members, funnel } of node.jobs()) {
      t.true(members.every(({ peer }) => peer === rack.peer) && funnel.asked <= 1)
      t.deepEqual(await cheap.history(job), [])
    }
    if (!title.includes('dataset')) return
    t.regex(await swarm('data where rows'), /^rack .* friend, attested with v1 /m)
    t.regex(await swarm('machines'), /^rack +attested with v1 /m)
    t.regex(await swarm('attest'), /^rack-1 +[0-9a-f]{16} +no +attested .*, with v1/m)
  })

for (const title of ['service', 'map', 'study', 'pipeline'])
  test.serial(`${title}: it waits while no machine is attested`, async (t) => {
    const { node, boot, swarm } = await setUp(t)
    for (const command of ROWS[title]?.commands ?? []) await swarm(command)
    t.true(await until(() => node.jobs().some(({ attempt }) => attempt > 1), TIMEOUT_MS, 20))
    const { peer } = await boot('rack')
    const runsThere = ({ phase, members }: JobView): boolean => phase === 'running' && members[0]?.peer === peer
    t.true(await until(() => node.jobs().some(runsThere), TIMEOUT_MS, 20))
  })

for (const [title, status] of Object.entries({ service: 'serve list --json', map: 'map list --json' }))
  test.serial(`${title}: it leaves a de-listed machine, says why, and returns when it is listed again`, async (t) => {
    const { node, boot, swarm } = await setUp(t)
    await boot('rack')
    for (const command of ROWS[title]?.commands ?? []) await swarm(command)
    const running = () => node.jobs().find(({ phase }) => phase === 'running')?.job
    t.true(await until(() => running() !== undefined, TIMEOUT_MS, 20))
    await swarm('attest remove v1')
    t.true(await until(() => running() === undefined, TIMEOUT_MS, 20))
    t.regex(await swarm(status), /rack is no longer attested/)
    await swarm('attest add-image v1 image.efi')
    const tokens = node.tokens as TokenNode
    tokens.promptAll()
    t.true(await until(() => running() !== undefined, TIMEOUT_MS, 20))
  })
