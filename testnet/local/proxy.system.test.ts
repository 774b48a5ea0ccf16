/** A provider that reaches nothing but tinyproxy joins a private network and runs a job for a node that only dials out. */
import { spawn, spawnSync } from 'node:child_process'
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import test from 'ava'
import { execa } from 'execa'
import type { NodeStatus } from '../../node/jobs/node.ts'
import { findTool } from '../../node/machine/privileged/host/command.ts'
import { makeCertificate } from '../../node/network/p2p/websocket/_certificate.ts'
import { TIMEOUT_MS } from './_running.ts'
import { NEEDS, PATIENT_FLAGS, test as withRoot } from './_stage.ts'
import { command, ipBatch } from './command.ts'
import { cliMain, inNamespace, testnetEnvironment, until } from './process.ts'

const it = spawnSync('tinyproxy', ['-v']).error === undefined ? withRoot : test.serial.skip

const OUTSIDE = `swp-${process.pid}-out`
const INSIDE = `swp-${process.pid}-in`
const HUB = '203.0.113.1'
const PROXY = '10.54.6.1'
const PASSWORD = 'open-sesame'

/** Like most firewalls, this one drops silently. */
async function makeNetwork(): Promise<void> {
  await ipBatch([
    `netns add ${OUTSIDE}`,
    `netns add ${INSIDE}`,
    `link add lan netns ${OUTSIDE} type veth peer name lan netns ${INSIDE}`
  ])
  const up = 'link set lo up\nlink set lan up\n'
  await command('ip', ['-n', OUTSIDE, '-batch', '-'], `${up}addr add ${PROXY}/24 dev lan\naddr add ${HUB}/32 dev lo\n`)
  await command(
    'ip',
    ['-n', INSIDE, '-batch', '-'],
    `${up}addr add 10.54.6.2/24 dev lan\nroute add default via ${PROXY}\n`
  )
  const rules =
    'table inet wall { chain in { type filter hook prerouting priority 0; tcp dport 3128 accept; iifname lan drop; }; }\n'
  // npm puts another program of this name on the PATH.
  await command('ip', ['netns', 'exec', OUTSIDE, findTool('nft') ?? '', rules])
}

/** Only the proxy can resolve the hub's name. */
function startProxy(dir: string): ReturnType<typeof spawn> {
  writeFileSync(join(dir, 'hosts'), `${HUB} hub.test\n`)
  writeFileSync(join(dir, 'proxy.conf'), `Port 3128\nListen ${PROXY}\nConnectPort 443\nBasicAuth anna ${PASSWORD}\n`)
  const script = 'mount --bind hosts /etc/hosts && exec tinyproxy -d -c proxy.conf'
  const [file = '', ...args] = inNamespace(OUTSIDE, ['unshare', '--mount', 'sh', '-c', script])
  return spawn(file, args, { cwd: dir, stdio: 'ignore' })
}

it(`${NEEDS} [needs tinyproxy] a provider behind a proxy joins by invitation and runs a job`, async (t) => {
  t.timeout(600_000)
  const dir = mkdtempSync(join(tmpdir(), 'swarm-proxy-'))
  const cwd = join(dir, 'project')
  mkdirSync(cwd)
  t.teardown(async () => {
    rmSync(dir, { recursive: true, force: true })
    await ipBatch([`netns delete ${OUTSIDE}`, `netns delete ${INSIDE}`])
  })
  await makeNetwork()
  const proxy = startProxy(dir)
  t.teardown(() => void proxy.kill('SIGKILL'))
  const machine = (name: string, namespace: string, own: Record<string, string>) => {
    const quiet = { SWARM_MDNS: 'false', SWARM_MAP_PORTS: 'false', SWARM_PUBLIC_DHT: 'false', SWARM_OFFER: 'false' }
    const direct = { https_proxy: '', HTTPS_PROXY: '', no_proxy: '', NO_PROXY: '' }
    const env = testnetEnvironment({ ...quiet, ...direct, SWARM_DATA_DIR: join(dir, name), SWARM_NAME: name, ...own })
    const swarm = async (...words: string[]): Promise<string> => {
      const [file = '', ...args] = inNamespace(namespace, [process.execPath, cliMain, ...words])
      return (await execa(file, args, { cwd, env, extendEnv: false, stdin: 'ignore', timeout: 300_000 })).stdout
    }
    const json = async <T>(...words: string[]): Promise<T> => JSON.parse(await swarm(...words, '--json')) as T
    const waitFor = async (what: string, fits: (status: NodeStatus) => boolean): Promise<boolean> =>
      await until(what, async () => fits(await json('status')), TIMEOUT_MS).catch(async (cause: unknown) => {
        throw new Error(await swarm('status'), { cause })
      })
    t.teardown(async () => void (await swarm('stop', '--force').catch(() => {})))
    return { env, swarm, json, waitFor }
  }
  const { tlsCert, tlsKey } = makeCertificate(dir, 'hub.test')
  const hub = machine('hub', OUTSIDE, {
    SWARM_LISTEN: `/ip4/${HUB}/tcp/4101,/ip4/${HUB}/tcp/443/tls/ws`,
    SWARM_ANNOUNCE: `/ip4/${HUB}/tcp/4101,/dns/hub.test/tcp/443/tls/ws`,
    SWARM_TLS_CERT: tlsCert,
    SWARM_TLS_KEY: tlsKey
  })
  const laptop = machine('laptop', OUTSIDE, { SWARM_LISTEN: ',' })
  const lab = machine('lab', INSIDE, {
    SWARM_OFFER: 'true',
    SWARM_LOG_LEVEL: 'trace',
    SSL_CERT_FILE: tlsCert,
    HTTPS_PROXY: `${PROXY}:3128`
  })

  const network = await hub.json<{ invitation: string }>('network', 'new', 'lab', '--shared-secret')
  await Promise.all([laptop.swarm('join', network.invitation), lab.swarm('join', network.invitation)])
  await lab.waitFor('the 407', ({ joinFailures }) => joinFailures.some(({ reason }) => reason.includes('HTTP 407')))
  await lab.swarm('stop')

  // A fresh node has only the friend's invitation to go by.
  rmSync(join(dir, 'lab'), { recursive: true })
  lab.env['HTTPS_PROXY'] = `http://anna:${PASSWORD}@${PROXY}:3128`
  await laptop.waitFor("the laptop's relay", ({ reach }) => reach?.relays.length === 1)
  const friend = await laptop.json<{ invitation: string }>('invite', 'lab')
  await lab.swarm('start', '--detach')
  await lab.swarm('join', '--yes', friend.invitation)
  await lab.waitFor("the provider's relay", ({ reach }) => reach?.relays.length === 1)

  writeFileSync(join(cwd, 'main.py'), "open('sum.txt', 'w').write(str(sum(range(1001))))")
  const flags = [...PATIENT_FLAGS, '--ray', 'none', '--memory', '500MB', '--output', join(dir, 'out')]
  await laptop.swarm('run', '-y', ...flags, '--', 'python', 'main.py')
  t.is(readFileSync(join(dir, 'out', 'lab', 'sum.txt'), 'utf8'), '500500')
  for (const file of ['node.log', 'events.ndjson'])
    t.false(readFileSync(join(dir, 'lab', file), 'utf8').includes(PASSWORD), file)
})
