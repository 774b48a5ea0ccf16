/** Both routes of `--output s3://…`, with real nodes and a real S3 server on loopback. */
import { hash } from 'node:crypto'
import { globSync } from 'node:fs'
import { type IncomingMessage, request } from 'node:http'
import { homedir } from 'node:os'
import test, { type ExecutionContext } from 'ava'
import { KEYS, SEAWEED_MISSING, startSeaweed } from '../../../files/buckets/_seaweed.ts'
import { listen } from '../../../files/web/_server.ts'
import type { JobResult } from '../../../jobs/job.ts'
import { unavailableReason } from '../../../machine/privileged/_lab.ts'
import { makePlace, swarm } from '../_harness.ts'
import { ExitCode } from '../../command/exit-codes.ts'

const missing = SEAWEED_MISSING ?? (await unavailableReason())
const it = missing ? test.serial.skip : test.serial
const NEEDS = missing ? ` [needs ${missing}]` : ''

const LOOPBACK = {
  SWARM_PROFILE: 'testnet',
  SWARM_ONLY: 'anyone',
  SWARM_CONFINE: 'false',
  SWARM_NETWORK: 'bucket-output',
  SWARM_LISTEN: '/ip4/127.0.0.1/tcp/0',
  SWARM_MDNS: 'false',
  SWARM_MAP_PORTS: 'false',
  SWARM_PUBLIC_DHT: 'false',
  SWARM_MODEL_HUB: 'none'
}
const ODD = 'sub/ü +%20&?#=(x).txt'
const WRITE = `cd $SWARM_OUTPUT; mkdir sub; printf new >a; : >empty; printf odd >'${ODD}'; seq 1500000 >big; ln -s a link; ln -s sub last; touch -d @1000000000 a big`
const big = Array.from({ length: 1_500_000 }, (_, at) => `${at + 1}\n`).join('')
const WRITTEN = Object.entries({ a: 'new', empty: '', [ODD]: 'odd', big, link: 'new' })
  .map(([key, content]) => `${hash('md5', content)}  ${key}`)
  .sort()

async function startNode(t: ExecutionContext, index: number, settings: NodeJS.ProcessEnv) {
  const place = makePlace(t)
  const ports = `${53020 + 5 * index}-${53024 + 5 * index}`
  const env = { ...place.env, ...LOOPBACK, SWARM_MESH_PORTS: ports, ...settings }
  const options = { cwd: place.workDir, env }
  const run = async (args: string[], expected = 0, shell = {}) => {
    const ended = await swarm(args, { ...options, env: { ...env, ...shell } })
    t.is(ended.code, expected, ended.stderr)
    return ended
  }
  t.teardown(async () => void (await swarm(['stop', '--force'], options)))
  await run(['start', '--detach'])
  return { ...place, run }
}

/** Providers may use only a proxy, which records their requests and can answer in place of the store. */
async function setUp(t: ExecutionContext, names: string[]) {
  t.timeout(1_200_000)
  const { login, rclone, stop } = await startSeaweed()
  t.teardown(stop)
  const store = { direct: [] as IncomingMessage[], relayed: 0, answer: (_url: string): number | false => false }
  const proxy = await listen((from, to) => {
    const { method, headers, url = '' } = from
    if (method === 'PUT') {
      if (headers.authorization === undefined) store.direct.push(from)
      else store.relayed += 1
      const status = store.answer(url)
      if (status !== false) return void from.resume().on('end', () => to.writeHead(status, { etag: '"0"' }).end())
    }
    const passed = request(login.endpoint + url, { method, headers }, (answer) => {
      // A new SeaweedFS sometimes fails an upload, which is then repeated. Count it once.
      if (method === 'PUT' && answer.statusCode! >= 500) {
        if (headers.authorization === undefined) store.direct = store.direct.filter((each) => each !== from)
        else store.relayed -= 1
      }
      answer.pipe(to.writeHead(answer.statusCode!, answer.headers))
    })
    from.on('error', () => passed.destroy()).pipe(passed.on('error', () => to.destroy()))
  })
  t.teardown(proxy.close)
  const offer = { HOME: homedir(), SWARM_ALLOW: 'everyone', SWARM_CPUS: '1', SWARM_MEMORY_MIB: '1000' }
  const providers = await Promise.all(
    names.map(async (name, at) => {
      const { run, dataDir } = await startNode(t, at + 1, { ...offer, SWARM_DATA_HOSTS: proxy.url, SWARM_NAME: name })
      return { dataDir, address: /\/ip4\/127[^"]*\/p2p\/\w+/.exec((await run(['status', '--json'])).stdout)?.[0] }
    })
  )
  const { run, workDir } = await startNode(t, 0, {
    SWARM_OFFER: 'false',
    SWARM_BOOTSTRAP: providers.map(({ address }) => address).join(),
    AWS_ENDPOINT_URL: proxy.url,
    AWS_ACCESS_KEY_ID: KEYS.accessKeyId,
    AWS_SECRET_ACCESS_KEY: KEYS.secretAccessKey
  })
  const job = async (name: string, { flags = [] as string[], code = 0, shell = {}, program = WRITE } = {}) => {
    Object.assign(store, { direct: [], relayed: 0 })
    const small = ['--ray', 'none', '--cpus', '1', '--memory', '300MB', '--wait', '2m']
    return await run(
      ['run', ...small, '--name', name, '-o', `s3://lab/${name}`, ...flags, '--', 'sh', '-c', program],
      code,
      shell
    )
  }
  const objects = async (prefix: string): Promise<string[]> =>
    (await rclone(['md5sum', '--download', `s3:lab/${prefix}`])).split('\n').sort()
  return { endpoint: login.endpoint, rclone, store, providers, run, workDir, job, objects }
}

it(`providers upload directly, and the requester does where they cannot${NEEDS}`, async (t) => {
  const { endpoint, rclone, store, providers, run, workDir, job, objects } = await setUp(t, ['anna', 'ben'])

  // One is sent whole, and one in parts.
  const checkTimes = async (prefix: string): Promise<void> => {
    const listed = JSON.parse(await rclone(['lsjson', `s3:lab/${prefix}`])) as Array<{ Name: string; ModTime: string }>
    const old = listed.filter(({ ModTime }) => Date.parse(ModTime) === 1e12)
    t.deepEqual(old.map(({ Name }) => Name).sort(), ['a', 'big', 'link'])
  }
  const { stderr } = await job('direct')
  await checkTimes('direct')
  t.regex(stderr, /direct\/last is a symbolic link[^]*uploaded directly by/)
  t.deepEqual(await objects('direct'), WRITTEN)
  t.deepEqual([store.direct.length, store.relayed], [6, 0])
  t.deepEqual(globSync(`${workDir}/**/big`), [])
  t.regex((await run(['job', 'result', 'direct', '-o', 'copy'], 2)).stderr, /directly to s3:\/\/lab\/direct/)

  // A URL is good for one key and one content.
  const { url = '', headers } = store.direct.find((put) => put.url?.startsWith('/lab/direct/a?'))!
  const isAccepted = async (path: string, body: string, hashed = body): Promise<boolean> => {
    const sent = {
      'content-type': 'application/octet-stream',
      'content-md5': hash('md5', hashed, 'base64'),
      'x-amz-meta-mtime': String(headers['x-amz-meta-mtime'])
    }
    return (await fetch(`http://${headers.host}${path}`, { method: 'PUT', headers: sent, body })).ok
  }
  t.true(await isAccepted(url, 'new'))
  t.false(await isAccepted(url, 'bad'))
  t.false(await isAccepted(url, 'bad', 'new'))
  t.false(await isAccepted(url.replace('/direct/', '/other/'), 'new'))

  await job('private', { shell: { AWS_ENDPOINT_URL: endpoint } })
  t.deepEqual(await objects('private'), WRITTEN)
  await checkTimes('private')
  t.is(globSync(`${workDir}/**/big`).length, 1)

  // The provider reports a write that never arrived, and an older object has the same size.
  await rclone(['rcat', 's3:lab/lost/a'], 'old')
  store.answer = (path) => path.startsWith('/lab/lost/a?') && 200
  await job('lost')
  t.deepEqual(await objects('lost'), WRITTEN)

  store.answer = (path) => path.includes('partNumber=2') && 403
  await job('refused', { code: ExitCode.badResult })
  await run(['job', 'wait', 'refused'], ExitCode.badResult)
  store.answer = () => false
  const again = await run(['job', 'result', 'refused', '--json', '-o', 's3://lab/refused'])
  t.like((JSON.parse(again.stdout) as JobResult).upload, { files: 5, skipped: ['refused/last'] })
  t.deepEqual(await objects('refused'), WRITTEN)
  t.notRegex(await rclone(['backend', 'list-multipart-uploads', 's3:lab']), /UploadId/)

  await job('failed', { program: 'touch $SWARM_OUTPUT/a; exit 1', code: 1 })
  t.deepEqual([store.direct.length, store.relayed], [0, 0])

  await job('pair', { flags: ['--nodes', '2', '--per-node', '--forget'] })
  t.deepEqual([await objects('pair/anna'), await objects('pair/ben'), store.relayed], [WRITTEN, WRITTEN, 0])
  for (const { dataDir } of providers) t.deepEqual(globSync(`${dataDir}/blobs/.uploading-*`), [])
})

it(`a stopped dev session uploads its result${NEEDS}`, async (t) => {
  const { run, objects } = await setUp(t, ['anna'])
  await run(['dev', '--cpus', '1', '--memory', '300MB', '--ray', 'none', '-o', 's3://lab/dev', '--', 'sh', '-c', WRITE])
  await run(['dev', 'stop'])
  t.deepEqual(await objects('dev'), WRITTEN)
})
