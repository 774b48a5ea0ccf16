/** Plants markers in all parts of real jobs, and searches the provider's data directory, environments and temporary files. */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdirSync, mkdtempSync, openSync, closeSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { ExecutionContext } from 'ava'
import { hostLayer, layerOf, miniImage } from '../../node/files/images/_mini-image.ts'
import { savedImages } from '../../node/files/images/file/_saved.ts'
import type { JobSubmission } from '../../node/jobs/job.ts'
import type { SwarmNode } from '../../node/jobs/node.ts'
import { needs, TestNetwork } from '../../node/jobs/running/_network.ts'
import { forgotten, markers, search } from '../../node/jobs/running/deletion/_markers.ts'
import { sweepHost } from '../../node/jobs/running/host/sweep.ts'
import { NEEDS, test } from './_stage.ts'
import { makeIndex } from './_wheels.ts'
import { confineSetting } from './plan.ts'
import { cliMain, testnetEnvironment, until } from './process.ts'

const WAIT_MS = 90_000
const planted = markers(
  'name',
  'code',
  'data',
  'dataName',
  'variable',
  'command',
  'log',
  'result',
  'checkpoint',
  'package',
  'image'
)
/** In two halves, so that the code does not have the marker. */
const literal = (marker: string): string => `'${marker.slice(0, 9)}' + '${marker.slice(9)}'`

const PROGRAM = `# ${planted.code}
import os, sys, time, swarm
open(os.environ['SWARM_DATA'] + '/' + ${literal(planted.dataName)} + '/rows').read()
open('/tmp/token', 'w').write(os.environ['TOKEN'])
open(os.environ['SWARM_OUTPUT'] + '/result', 'w').write(${literal(planted.result)})
swarm.storage.put('checkpoint', ${literal(planted.checkpoint)} + os.environ['TOKEN'])
print(${literal(planted.log)}, flush=True)
if sys.argv[2] == 'wait': time.sleep(300)
sys.exit(sys.argv[2] == 'fail')
`

/** Requesters run in this process. The provider is a process of its own, with all its files below `disk`. */
async function setUp(t: ExecutionContext) {
  t.log(JSON.stringify(planted))
  const network = await TestNetwork.create(t, { program: async () => 0 })
  const anna = await network.start('anna', 'requester')
  const disk = mkdtempSync(join(tmpdir(), 'swarm-forget-'))
  const dataDir = join(disk, 'data')
  const temporary = join(disk, 'tmp')
  const rows = join(network.dir, 'rows')
  for (const folder of [dataDir, temporary, rows]) mkdirSync(folder, { mode: 0o700 })
  writeFileSync(join(rows, 'rows'), planted.data)
  const requirements = join(network.dir, 'requirements.txt')
  writeFileSync(requirements, planted.package)
  const env = testnetEnvironment({
    ...makeIndex(join(network.dir, 'wheels'), [{ name: planted.package, version: '1.0', text: 'value = 1\n' }]),
    SWARM_CONFINE: 'false',
    ...confineSetting('provider'),
    TMPDIR: temporary,
    SWARM_DATA_DIR: dataDir,
    SWARM_ENVIRONMENTS_DIR: join(disk, 'environments'),
    SWARM_NETWORK: network.name,
    SWARM_PROFILE: 'testnet',
    SWARM_MDNS: 'false',
    SWARM_ALLOW: '*',
    SWARM_LISTEN: '/ip4/127.0.0.1/tcp/0',
    SWARM_BOOTSTRAP: anna.provider.view().settings.addrs[0]!,
    SWARM_LOG_LEVEL: 'debug',
    SWARM_PACKAGE_INDEXES: ',',
    SWARM_CPUS: '1',
    SWARM_MEMORY_MIB: '2048'
  })
  let kill = async (): Promise<void> => {}
  const start = (): void => {
    const log = openSync(join(dataDir, 'node.log'), 'a')
    const child = spawn(process.execPath, [cliMain, 'start'], { cwd: temporary, env, stdio: ['ignore', log, log] })
    closeSync(log)
    const exited = once(child, 'exit')
    kill = async () => {
      child.kill('SIGKILL')
      await exited
    }
  }
  t.teardown(async () => {
    await kill()
    await sweepHost(dataDir)
    rmSync(disk, { recursive: true, force: true, maxRetries: 5 })
  })
  start()
  const wanted = { ...needs, nodes: 1, memoryMib: 800 }
  const found = async (node: SwarmNode): Promise<string> =>
    await until(
      'the provider',
      async () => (await node.providers({ ...wanted, archiveBytes: 0 })).providers[0]?.peer,
      WAIT_MS
    )
  const provider = await found(anna)
  const submit = async (
    node: SwarmNode,
    end: 'succeed' | 'fail' | 'wait',
    more: Partial<JobSubmission> = {}
  ): Promise<string> => {
    await found(node)
    const submission = await network.submission(
      { 'main.py': PROGRAM },
      {
        name: planted.name,
        needs: wanted,
        command: ['python3', 'main.py', planted.command, end],
        env: { TOKEN: planted.variable },
        data: [{ name: planted.dataName, path: rows }],
        output: mkdtempSync(join(network.dir, 'output-')),
        times: { bidsMs: 50_000, startMs: 110_000 },
        ...more
      }
    )
    return (await node.submit(submission)).job
  }
  const printed = async (job: string): Promise<void> => {
    const log = join(network.dir, 'anna', 'jobs', job, 'log')
    await until('the log', () => readFileSync(log, 'utf8').includes(planted.log) || undefined, WAIT_MS)
  }
  const kinds = async (): Promise<string[]> => Object.keys(await search(disk, planted)).sort()
  return {
    network,
    anna,
    provider,
    disk,
    requirements,
    rows,
    wanted,
    start,
    kill: async () => await kill(),
    submit,
    printed,
    kinds
  }
}

test(`${NEEDS} ordinary jobs leave markers until each requester has them deleted`, async (t) => {
  const { network, anna, provider, disk, requirements, rows, submit, kinds } = await setUp(t)
  const ben = await network.start('ben', 'requester')
  const first = await submit(anna, 'fail', { requirements })
  t.like((await anna.wait(first)).outcome, { cause: 'failed', exitCode: 1 })
  const image = join(network.dir, 'image.tar')
  const layers = [hostLayer(), layerOf({ 'etc/marker': planted.image })]
  writeFileSync(image, savedImages('docker', [miniImage(layers, { config: { Env: [`M=${planted.image}`] } })], ['own']))
  // Ben's dataset is another version, which shares a file with Anna's.
  writeFileSync(join(rows, 'more'), 'more')
  const second = await submit(ben, 'succeed', { image, result: 'both' })
  const { outcome } = await ben.wait(second)
  t.is(outcome?.cause, 'succeeded', JSON.stringify(outcome))
  t.deepEqual(
    await kinds(),
    Object.keys(planted)
      .filter((kind) => kind !== 'code')
      .sort(),
    'the control'
  )

  for (const _ of ['first', 'repeated'])
    t.like((await forgotten(anna, provider, first)).remaining, [{ kind: 'data', reason: 'other-requester' }])
  t.deepEqual(
    (await kinds()).filter((kind) => ['data', 'image', 'package'].includes(kind)),
    ['data', 'image']
  )
  t.deepEqual((await forgotten(ben, provider, second)).remaining, [])
  t.deepEqual(await search(disk, planted), {})
})

test(`${NEEDS} a provider that is killed during a --forget job deletes it after its restart`, async (t) => {
  const { anna, provider, disk, requirements, wanted, start, kill, submit, printed, kinds } = await setUp(t)
  const earlier = await submit(anna, 'succeed')
  await anna.wait(earlier)
  const job = await submit(anna, 'wait', { needs: { ...wanted, forget: true }, requirements })
  await printed(job)
  t.like((await forgotten(anna, provider, earlier)).remaining, [{ kind: 'data', reason: 'in-use' }])
  await kill()
  t.deepEqual(
    await kinds(),
    Object.keys(planted)
      .filter((kind) => kind !== 'image')
      .sort(),
    'the control'
  )

  start()
  await anna.wait(job)
  const statement = await until(
    'a statement',
    async () => await forgotten(anna, provider, job).catch(() => undefined),
    WAIT_MS
  )
  t.deepEqual(statement.remaining, [])
  t.deepEqual(await search(disk, planted), {})
})
