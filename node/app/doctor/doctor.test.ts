import { chmodSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { createServer, type AddressInfo } from 'node:net'
import { networkInterfaces, tmpdir } from 'node:os'
import { join } from 'node:path'
import test, { type ExecutionContext } from 'ava'
import { freePort } from '../../core/_free-port.ts'
import { resolveConfig } from '../../core/config/index.ts'
import { dataFolder, nodeVersion } from './basics.ts'
import { type CheckContext, fail, pass, warn } from './check.ts'
import { CHECKS, isReady, runCheck } from './doctor.ts'
import { environments } from './environments.ts'
import { images } from './images.ts'
import { bootstrap, congestionFindings, listenPort, meshPorts } from './network.ts'
import { describeReach, type ReachFacts, type ReachView } from '../../network/reach.ts'
import { reachFindings } from './reach.ts'

const PEER = '12D3KooWAbYjd3DVvyvTpvbFUtG7UJmTNn4wnHYY2XvvzcPFkxYu'

function context(flags: Record<string, unknown> = {}, nodeRuns = false): CheckContext {
  return { ...resolveConfig({ env: {}, flags }), env: {}, nodeRuns }
}

function folder(t: ExecutionContext): string {
  const dir = mkdtempSync(join(tmpdir(), 'swarm-doctor-'))
  t.teardown(() => rmSync(dir, { recursive: true, force: true }))
  return dir
}

async function takenPort(t: ExecutionContext): Promise<number> {
  const server = createServer()
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve))
  t.teardown(() => void server.close())
  return (server.address() as AddressInfo).port
}

test('checks have different ids, and one that throws becomes a warning', async (t) => {
  t.is(new Set(CHECKS.map(({ id }) => id)).size, CHECKS.length)
  const broken = { id: 'x', title: 'x', purpose: 'provider' as const, run: () => Promise.reject(new Error('odd')) }
  const { findings } = await runCheck(broken, context())
  t.like(findings[0], { severity: 'warning', text: 'could not be checked: odd' })
})

test('an error in a check for providers does not keep a machine from requesting jobs', (t) => {
  const report = (purpose: 'requester' | 'provider', findings: ReturnType<typeof pass>) => ({
    id: '',
    title: '',
    purpose,
    findings
  })
  const reports = [report('requester', warn('w', 'f')), report('provider', fail('e', 'f'))]
  t.true(isReady(reports, 'requester'))
  t.false(isReady(reports, 'provider'))
  t.false(isReady([report('requester', fail('e', 'f'))], 'provider'))
})

test('the Node that runs this test is new enough', async (t) => {
  t.is((await nodeVersion.run(context()))[0]?.severity, 'ok')
})

test('a data folder that others can write or that is a file is an error; a missing one is not', async (t) => {
  const dir = folder(t)
  t.is((await dataFolder.run(context({ dataDir: dir })))[0]?.severity, 'ok')
  chmodSync(dir, 0o777)
  t.like((await dataFolder.run(context({ dataDir: dir })))[0], { severity: 'error', fix: `chmod go-w ${dir}` })
  writeFileSync(join(dir, 'file'), '')
  t.like((await dataFolder.run(context({ dataDir: join(dir, 'file') })))[0], { severity: 'error' })
  t.regex((await dataFolder.run(context({ dataDir: join(dir, 'a', 'b') })))[0]?.text ?? '', /will be created/)
})

test('a listen port that another program uses is an error with a command that avoids it', async (t) => {
  const listen = `/ip4/127.0.0.1/tcp/${await takenPort(t)}`
  const [finding] = await listenPort.run(context({ listen }))
  t.is(finding?.severity, 'error')
  t.regex(finding?.text ?? '', /is in use/)
  t.regex(finding?.fix ?? '', /^swarm start --listen \/ip4\/127\.0\.0\.1\/tcp\/0 /)
  t.is((await listenPort.run(context({ listen }, true)))[0]?.severity, 'ok')
  t.is((await listenPort.run(context({ listen: '/ip4/127.0.0.1/tcp/0' })))[0]?.severity, 'ok')
})

const hasIpv6 = Object.values(networkInterfaces()).some((rows) => rows?.some(({ address }) => address === '::1'))
const withIpv6 = hasIpv6 ? test : test.skip

withIpv6('[needs IPv6] one port for IPv4 and IPv6 is no conflict', async (t) => {
  const port = await freePort()
  const listen = `/ip4/127.0.0.1/tcp/${port},/ip6/::/tcp/${port}`
  t.deepEqual(await listenPort.run(context({ listen })), pass(listen.replace(',', ', ')))
})

test('a bootstrap address that does not answer is a warning with its reason', async (t) => {
  const port = await takenPort(t)
  t.is((await bootstrap.run(context({ bootstrap: `/ip4/127.0.0.1/tcp/${port}/p2p/${PEER}` })))[0]?.severity, 'ok')
  const [finding] = await bootstrap.run(context({ bootstrap: `/ip4/127.0.0.1/tcp/1/p2p/${PEER}` }))
  t.is(finding?.severity, 'warning')
  t.regex(finding?.text ?? '', /ECONNREFUSED/)
  t.is((await bootstrap.run(context()))[0]?.severity, 'ok')
})

test('a kernel without BBR is a warning that names the module', (t) => {
  const [finding] = congestionFindings(false)
  t.is(finding?.severity, 'warning')
  t.regex(finding?.fix ?? '', /modprobe tcp_bbr/)
  t.like(congestionFindings(true), [{ severity: 'ok' }])
})

test('free mesh ports give one finding', async (t) => {
  t.is((await meshPorts.run(context({ meshPorts: '61000-61003' }))).length, 1)
})

test('a machine that shall build no environments is fine without them', async (t) => {
  const [finding] = await environments.run(context({ build: false }))
  t.is(finding?.severity, 'ok')
  t.regex(finding?.text ?? '', /--no-build/)
})

test('a machine whose owner wants no images is fine without them', async (t) => {
  const [finding] = await images.run(context({ images: 'off' }))
  t.is(finding?.severity, 'ok')
  t.regex(finding?.text ?? '', /--images off/)
})

const HOME = { isPublic: false, relays: ['r'], connectedPeers: 2 }
const ROUTER = { ...HOME, seenAs: '203.0.113.7' }

function adviceFor(facts: ReachFacts, router?: ReachView['router'], settings = {}) {
  const view = { ...facts, ...describeReach(facts), ...(router === undefined ? {} : { router }) }
  const [finding] = reachFindings(view, context(settings).config, '10.0.0.5')
  return finding ?? { severity: 'none', text: '', fix: '' }
}

test('a provider with only streams is not asked for UDP ports', async (t) => {
  const settings = { mesh: 'streams' }
  t.like(adviceFor({ ...ROUTER, udp: 'none' }, undefined, settings), { severity: 'ok', fix: '' })
  t.regex(adviceFor({ ...ROUTER, udp: 'hard' }, undefined, settings).fix, /TCP 4101 and TCP 51820-51899/)
  t.like(await meshPorts.run(context(settings)), [{ severity: 'ok', text: '51820-51899 (TCP, for streams)' }])
})

test('a machine behind a router is told what to switch on there, or which ports to forward and announce', (t) => {
  const { severity, fix } = adviceFor({ ...ROUTER, udp: 'hard' })
  t.is(severity, 'warning')
  t.regex(fix, /UPnP.* forward TCP 4101 and UDP 51820-51899 to 10\.0\.0\.5/)
  t.regex(fix, /--announce \/ip4\/203\.0\.113\.7\/tcp\/4101/)
  t.regex(adviceFor({ ...ROUTER, udp: 'hard' }, undefined, { mapPorts: false }).fix, /^start without --no-map-ports/)
  t.like(adviceFor({ ...ROUTER, udp: 'easy' }), { severity: 'ok' }, 'jobs work already')
  const behind = adviceFor({ ...ROUTER, udp: 'hard' }, { state: 'behind-another', externalAddress: '100.72.0.4' })
  t.regex(behind.fix, /public IPv4 address.*100\.72\.0\.4/)
  t.notRegex(behind.fix, /--announce/, 'forwarding would not help')
})

test('a firewall is named as that, and a machine that all can reach gets no advice', (t) => {
  t.regex(adviceFor({ ...HOME, udp: 'hard' }).fix, /^open TCP 4101 and UDP 51820-51899/)
  t.regex(adviceFor({ ...ROUTER, udp: 'none' }).fix, /^allow outbound UDP/)
  t.like(adviceFor({ ...HOME, isPublic: true, udp: 'open' }), { severity: 'ok', fix: '' })
})
