/** Buckets from the command line, with a requester, a provider and a real S3 server on loopback. */
import { globSync, readFileSync, writeFileSync } from 'node:fs'
import { request } from 'node:http'
import { homedir } from 'node:os'
import { join } from 'node:path'
import test, { type ExecutionContext } from 'ava'
import { execa } from 'execa'
import { stringify } from 'yaml'
import { KEYS, SEAWEED_MISSING, startSeaweed } from '../../../files/buckets/_seaweed.ts'
import { listen } from '../../../files/web/_server.ts'
import { unavailableReason } from '../../../machine/privileged/_lab.ts'
import { until } from '../../../network/p2p/_net.ts'
import { socketPath } from '../../http/socket.ts'
import { ExitCode } from '../../command/exit-codes.ts'
import { makePlace, swarm } from '../_harness.ts'
import { INSTALLED_IN } from '../../../core/installation.ts'

const missing = SEAWEED_MISSING ?? (await unavailableReason())
const it = missing ? test.serial.skip : test.serial
const SMALL = ['--ray', 'none', '--cpus', '1', '--memory', '300MB']
const COPY = ['--', 'sh', '-c', 'cp $SWARM_DATA/d/a $SWARM_OUTPUT/a']
const LOOPBACK = {
  SWARM_PROFILE: 'testnet',
  SWARM_ONLY: 'anyone',
  SWARM_CONFINE: 'false',
  SWARM_NETWORK: 'buckets',
  SWARM_LISTEN: '/ip4/127.0.0.1/tcp/0',
  SWARM_MDNS: 'false',
  SWARM_MAP_PORTS: 'false',
  SWARM_PUBLIC_DHT: 'false',
  SWARM_MODEL_HUB: 'none'
}

async function startNode(t: ExecutionContext, settings: NodeJS.ProcessEnv) {
  const place = makePlace(t)
  const env = { ...place.env, ...LOOPBACK, ...settings }
  const run = async (args: string[], shell = {}, expected = 0) => {
    const ended = await swarm(args, { cwd: place.workDir, env: { ...env, ...shell } })
    t.is(ended.code, expected, ended.stderr)
    t.false((ended.stdout + ended.stderr).includes(KEYS.secretAccessKey))
    return ended
  }
  t.teardown(async () => void (await swarm(['stop', '--force'], { cwd: place.workDir, env })))
  await run(['start', '--detach'])
  return { ...place, env, run }
}

it(`jobs, maps, pipelines and services read buckets, and jobs write them${missing ? ` [needs ${missing}]` : ''}`, async (t) => {
  t.timeout(1_200_000)
  const { login, rclone, stop } = await startSeaweed()
  t.teardown(stop)
  let listings = 0
  let refusesWrites = false
  const proxy = await listen((from, to) => {
    const { method, headers, url } = from
    if (url?.includes('list-type') === true) listings += 1
    if (refusesWrites && method === 'PUT') return void to.writeHead(403).end()
    from.pipe(
      request(login.endpoint + url, { method, headers }, (answer) =>
        answer.pipe(to.writeHead(answer.statusCode!, answer.headers))
      )
    )
  })
  t.teardown(proxy.close)
  const provider = await startNode(t, {
    HOME: homedir(),
    SWARM_ALLOW: 'everyone',
    SWARM_CPUS: '1',
    SWARM_MEMORY_MIB: '1000',
    SWARM_MESH_PORTS: '53080-53089',
    SWARM_DATA_HOSTS: proxy.url
  })
  const address = /\/ip4\/127[^"]*\/p2p\/\w+/.exec((await provider.run(['status', '--json'])).stdout)?.[0]
  const { run, workDir, dataDir, env } = await startNode(t, {
    SWARM_OFFER: 'false',
    SWARM_METRICS: 'true',
    SWARM_MESH_PORTS: '53090-53099',
    SWARM_BOOTSTRAP: address
  })
  const aws = {
    AWS_ENDPOINT_URL: proxy.url,
    AWS_ACCESS_KEY_ID: KEYS.accessKeyId,
    AWS_SECRET_ACCESS_KEY: KEYS.secretAccessKey
  }
  const data = [...SMALL, '--data', 'd=s3://lab/in']
  const job = ['run', '--wait', '1m', ...data, '--output', 's3://lab/out']
  const hasRelayed = async (): Promise<boolean> => {
    const { stdout } = await execa('curl', ['-sf', '--unix-socket', socketPath(dataDir), 'http://localhost/v1/metrics'])
    return /kind="data",direction="out".*\} [1-9]/.test(stdout)
  }

  await rclone(['rcat', 's3:lab/in/a'], 'first')
  t.regex((await run([...job, ...COPY], aws)).stderr, /s3:\/\/lab\/out {2}1 file/)
  t.is(await rclone(['cat', 's3:lab/out/a']), 'first')
  t.false(await hasRelayed())
  t.true((await provider.run(['provider', 'history'])).stdout.includes(new URL(proxy.url).host))

  // The provider may not ask this address.
  await rclone(['rcat', 's3:lab/in/a'], 'other')
  const detached = await run([...job, '--detach', ...COPY], { ...aws, AWS_ENDPOINT_URL: login.endpoint })
  await run(['job', 'wait', detached.stdout.trim()])
  t.is(await rclone(['cat', 's3:lab/out/a']), 'other')
  t.true(await hasRelayed())

  await rclone(['rcat', 's3:lab/in/a'], 'third')
  refusesWrites = true
  const failed = await run([...job, '--json', ...COPY], aws, ExitCode.badResult)
  const { job: id } = JSON.parse(failed.stdout) as { job: string }
  refusesWrites = false
  await run(['job', 'result', id, '--output', 's3://lab/out'], aws)
  t.is(await rclone(['cat', 's3:lab/out/a']), 'third')
  await run(['job', 'result', id])

  const call = `import swarm; swarm.run(*${JSON.stringify(COPY.slice(1))}, data={"d": "s3://lab/in/a"}, output="s3://lab/python", ray="none", cpus=1, memory="300MB").check()`
  const paths = {
    PYTHONPATH: join(INSTALLED_IN, 'node/python'),
    PATH: `${INSTALLED_IN}/scripts:${process.env['PATH']}`
  }
  await execa('python3', ['-B', '-c', call], { cwd: workDir, env: { ...env, ...aws, ...paths }, extendEnv: false })
  t.is(await rclone(['cat', 's3:lab/python/a']), 'third')

  const copy = { data: { d: 's3://lab/in' }, command: COPY.slice(1) }
  const steps = { name: 'p', steps: { copy, again: structuredClone(copy) } }
  writeFileSync(join(workDir, 'steps.yaml'), stringify(steps))
  for (const content of ['before', 'after!']) {
    await rclone(['rcat', 's3:lab/in/a'], content)
    t.is(
      (await run(['map', ...data, '1..1', '--', 'sh', '-c', 'cat $SWARM_DATA/d/a', '{}'], aws)).stdout.trim(),
      content
    )
    listings = 0
    await run(['run', ...SMALL, '--wait', '1m', 'steps.yaml'], aws)
    t.is(listings, 1, 'all steps get the same listing')
    t.deepEqual(
      globSync(`${workDir}/swarm-results/p/copy/**/a`).map((file) => readFileSync(file, 'utf8')),
      [content]
    )
  }

  // The object changes while the replica waits for its provider.
  await rclone(['rcat', 's3:lab/in/a'], 'pinned')
  await provider.run(['provider', 'pause'])
  const server = ['--', 'sh', '-c', 'cat $SWARM_DATA/d/a && exec python -m http.server $PORT -d $SWARM_DATA/d']
  await run(['serve', '--detach', '--name', 's', ...data, ...server], aws)
  await rclone(['rcat', 's3:lab/in/a'], 'edited')
  await provider.run(['provider', 'resume'])
  const show = async () => JSON.parse((await run(['serve', 'show', 's', '--json'])).stdout)
  await until(async () => (await show()).state !== 'starting', 'the service has started', 120_000)
  const service = await show()
  t.like(service, { state: 'failed', changedData: ['d'] })
  t.regex((await run(['serve', 'scale', 's', '1'])).stderr, /the dataset d has changed/)
  await run(['serve', 'stop', 's'])

  writeFileSync(join(workDir, 'steps.yaml'), stringify({ ...steps, output: 's3://lab/out' }))
  for (const args of [
    ['run', 'steps.yaml'],
    ['map', '-o', 's3://lab/out', '1..1', '--', 'echo']
  ])
    t.regex((await run(args, aws, 2)).stderr, /cannot write to s3:/)
  t.deepEqual(globSync(`${workDir}/**/s3:`), [])
  const found = await execa(
    'grep',
    ['-rlF', '-e', KEYS.secretAccessKey, '-e', KEYS.accessKeyId, dataDir, provider.dataDir, workDir],
    { reject: false }
  )
  t.is(found.stdout, join(dataDir, 'bucket-logins.json'))
})
