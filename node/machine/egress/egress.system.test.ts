/**
 * Tests a job's access to the internet in a network of three namespaces: a provider, a host that stands for the
 * internet (with a public address, the metadata address and a name server), and another host of the provider's own
 * network. The job may reach the public address and nothing else.
 */
import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import { existsSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import test from 'ava'
import {
  jobName,
  probeTcp,
  Member,
  ownerName,
  sandboxSpec,
  tempFolder,
  Underlay,
  unavailableReason
} from '../privileged/_lab.ts'
import { run, runIn } from '../privileged/host/command.ts'
import { namesOf } from '../privileged/names.ts'
import type { EgressLink } from '../privileged/egress/egress.ts'
import { hostRules } from '../privileged/egress/egress-rules.ts'
import { until } from '../privileged/host/wait.ts'
import { generateWireguardKeys } from '../../network/wireguard/keys.ts'

const reason = (await unavailableReason()) || (existsSync('/usr/bin/python3') ? '' : 'no /usr/bin/python3')
const it = reason === '' ? test.serial : test.serial.skip
const NEEDS = `[needs root, wireguard, bubblewrap, python3${reason === '' ? '' : `: ${reason}`}]`

const PUBLIC = '203.0.113.10'
/** The public address of the provider's own internet connection. Its router answers there. */
const OWN_PUBLIC = '203.0.113.20'
const METADATA = '169.254.169.254'
const NAMES = {
  'www.example.com': PUBLIC,
  'nas.example.com': '10.66.0.3',
  'meta.example.com': METADATA,
  'me.example.com': '127.0.0.1'
}

/** What a job with internet access reaches. */
const OPEN = [PUBLIC, 'www.example.com']

/**
 * Fetches each address and prints the result, prints the address that programs take for their own, and then listens on
 * port 9000. Only an address that may not answer is given up soon.
 */
const PROGRAM = `
import socket, sys, urllib.request
def fetch(url):
    limit = 60 if url[7:] in sys.argv[1].split() else 3
    try: return 'open ' + urllib.request.urlopen(url, timeout=limit).read().decode()
    except Exception as error: return 'closed ' + str(error)
for target in sys.argv[2:]: print(target, fetch('http://' + target), flush=True)
server = socket.create_server(('0.0.0.0', 9000))
probe = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
try: probe.connect(('8.8.8.8', 53)); print('own', probe.getsockname()[0])
except OSError as error: print('own', error)
print('done', flush=True)
server.accept()
`

/** Sends two requests over one connection, the second after a line of input. */
const ASKS_TWICE = `
import socket, sys
server = socket.create_connection((sys.argv[1], 80), 60)
def ask():
    server.sendall(b'GET / HTTP/1.1\\r\\nHost: line\\r\\n\\r\\n')
    try: print('answer' if server.recv(4096) else 'end', end='', flush=True)
    except TimeoutError: print('silence', end='', flush=True)
ask()
sys.stdin.readline()
server.settimeout(1)
ask()
`

/** Sends 10,000 datagrams, each from another port. The host tracks each of them as a connection for half a minute. */
const FLOOD = `
import socket, sys
for port in range(20000, 30000):
    with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as one:
        one.bind(('0.0.0.0', port))
        one.sendto(b'x', (sys.argv[1], 9))
`

let world: Underlay
let host: Member
const state = tempFolder()
const owner = ownerName('e')
const servers: ChildProcess[] = []

test.before(async () => {
  if (reason !== '') return
  world = await Underlay.create(3)
  const [provider = '', internet = ''] = world.hosts
  await runIn(world.path(0), ['sh', '-c', 'echo 0 >/proc/sys/net/ipv4/ip_forward'])
  await run(['ip', '-n', internet, 'addr', 'add', `${PUBLIC}/32`, 'dev', 'eth0'])
  await run(['ip', '-n', internet, 'addr', 'add', `${OWN_PUBLIC}/32`, 'dev', 'eth0'])
  await run(['ip', '-n', internet, 'addr', 'add', `${METADATA}/32`, 'dev', 'eth0'])
  await run(['ip', '-n', provider, 'route', 'replace', 'default', 'via', world.address(1)])
  await serve(0, world.address(0))
  await serve(1, PUBLIC, OWN_PUBLIC, METADATA, ...Object.entries(NAMES).map((pair) => pair.join('=')))
  await serve(2, world.address(2))
  host = newHost()
})
test.after.always(async () => {
  if (reason !== '') return
  await host.call('sweep', [])
  await host.end()
  for (const server of servers) server.kill('SIGKILL')
  await world.remove()
  state.remove()
})

function newHost(): Member {
  const script = fileURLToPath(new URL('./_host.ts', import.meta.url))
  return new Member({ owner, stateDir: state.path, namespacePath: world.path(0), script })
}

async function serve(index: number, ...args: string[]): Promise<void> {
  const script = fileURLToPath(new URL('./_world.ts', import.meta.url))
  const server = spawn('nsenter', [`--net=${world.path(index)}`, process.execPath, script, ...args], {
    stdio: ['ignore', 'inherit', 'inherit', 'ipc']
  })
  servers.push(server)
  await once(server, 'message')
}

/** Makes a job's network, and connects it to the internet if `egress` is set. */
async function network(egress: boolean) {
  const name = jobName()
  const { privateKey } = generateWireguardKeys()
  await host.call('createNetwork', {
    name,
    privateKey,
    listenPort: 20_000 + Math.floor(Math.random() * 20_000)
  })
  const link = egress ? ((await host.call('openEgress', name)) as EgressLink) : undefined
  return { name, link, names: namesOf(owner, name, state.path) }
}

/** Runs `PROGRAM` in a job. Resolves with the result for each target once the program is through. */
async function job(targets: string[], egress: boolean) {
  const { name, link, names } = await network(egress)
  if (link !== undefined) await host.call('serveNames', link.host, link.own, [PUBLIC])
  await host.call('assignAddresses', name, ['100.64.0.7/16'])
  const all = link === undefined ? targets : [...targets, link.host]
  const open = egress ? OPEN.join(' ') : ''
  const spec = sandboxSpec(name, state.path, { argv: ['/usr/bin/python3', '-c', PROGRAM, open, ...all] })
  await host.call('createSandbox', spec)
  const log = (): string => (existsSync(spec.logFile) ? readFileSync(spec.logFile, 'utf8') : '')
  await until(() => log().includes('done'), 300_000)
  const found = Object.fromEntries(
    log()
      .split('\n')
      .map((line) => [line.slice(0, line.indexOf(' ')), line.slice(line.indexOf(' ') + 1)])
  ) as Record<string, string>
  return { name, link, found, names }
}

const TARGETS = [
  ...OPEN,
  `${PUBLIC}/to/10.66.0.3`,
  `${PUBLIC}/to/nas.example.com`,
  '10.66.0.1',
  '10.66.0.3',
  METADATA,
  'nas.example.com',
  'meta.example.com',
  'me.example.com',
  'printer.local',
  '100.64.0.9'
]

it(`${NEEDS} a job with internet access reaches public addresses, by name too, and nothing of its host's networks`, async (t) => {
  const { name, link, found, names } = await job(TARGETS, true)
  t.log(found)
  const open = Object.keys(found).filter((target) => found[target]?.startsWith('open'))
  t.deepEqual(open, OPEN)
  t.is(found[PUBLIC], `open from ${PUBLIC}`)
  t.is(found['own'], '100.64.0.7', 'programs take the mesh’s address for their own')
  const used = (await host.call('egressUsage', name)) as { sentBytes: number; receivedBytes: number }
  t.true(used.sentBytes > 300 && used.receivedBytes > 300, JSON.stringify(used))

  t.is(await probeTcp(world.path(0), link?.job ?? '', 9000, 1), 'silent', 'users of the host do not reach the job')
  const [, , neighbour = ''] = world.hosts
  for (const range of ['198.18.0.0/15', `${PUBLIC}/32`])
    await run(['ip', '-n', neighbour, 'route', 'add', range, 'via', '10.66.0.1'])
  t.is(await probeTcp(world.path(2), link?.job ?? '', 9000, 1), 'silent', 'neighbours do not reach the job')
  t.is(await probeTcp(world.path(2), PUBLIC, 80, 1), 'silent', 'the host does not route packets of its neighbours')

  await runIn(names.namespacePath, ['ip', 'route', 'flush', 'type', 'prohibit'])
  await runIn(names.namespacePath, ['nft', 'flush', 'ruleset'])
  await runIn(names.namespacePath, ['ip', 'route', 'replace', 'default', 'via', link?.host ?? '', 'dev', 'internet'])
  for (const target of ['10.66.0.1', '10.66.0.3', METADATA, link?.host ?? ''])
    t.is(await probeTcp(names.namespacePath, target, 80, 1), 'silent', `the host's own rules hold alone: ${target}`)
  t.is(await probeTcp(names.namespacePath, PUBLIC, 80, 20), 'open')

  const other = await job([link?.job ?? '', PUBLIC], true)
  t.true(other.found[link?.job ?? '']?.startsWith('closed'), 'jobs do not reach each other')
  t.true(other.found[PUBLIC]?.startsWith('open'))
  await host.call('destroy', other.name)
  t.is(await forwarding(), '1', 'the other job is still connected')
  await host.call('destroy', name)
  await nothingLeft(t)
})

it(`${NEEDS} a job without internet access reaches nothing, even if another job has access; a crash leaves nothing`, async (t) => {
  const { found } = await job([PUBLIC], true)
  t.true(found[PUBLIC]?.startsWith('open'))
  const closed = await job([PUBLIC, 'www.example.com', '10.66.0.3', METADATA], false)
  t.deepEqual(
    Object.values(closed.found).filter((result) => result.startsWith('open')),
    []
  )
  t.regex(closed.found['own'] ?? '', /unreachable/)
  await host.end('SIGKILL')
  host = newHost()
  await host.call('sweep', [])
  await nothingLeft(t)
})

it(`${NEEDS} the host’s own public address can be blocked for a running job, which also cuts open connections`, async (t) => {
  const { name, names } = await network(true)
  t.is(await probeTcp(names.namespacePath, OWN_PUBLIC, 80, 20), 'open')
  const reader = spawn('nsenter', [`--net=${names.namespacePath}`, '/usr/bin/python3', '-c', ASKS_TWICE, OWN_PUBLIC])
  t.teardown(() => reader.kill('SIGKILL'))
  const [first] = (await once(reader.stdout, 'data')) as [Buffer]
  t.is(first.toString(), 'answer')
  await host.call('forbidAddresses', name, [OWN_PUBLIC])
  reader.stdin.write('\n')
  const [second] = (await once(reader.stdout, 'data')) as [Buffer]
  t.is(second.toString(), 'silence')
  t.is(await probeTcp(names.namespacePath, OWN_PUBLIC, 80, 1), 'silent')
  t.is(await probeTcp(names.namespacePath, PUBLIC, 80, 20), 'open')
  await t.throwsAsync(host.call('forbidAddresses', name, ['1.1.1.1 } ; flush ruleset']), { message: /not an IP/ })
  await host.call('destroy', name)
  await nothingLeft(t)
})

it(`${NEEDS} a job cannot fill the host’s connection tracking, even if the kernel cannot count open connections`, async (t) => {
  const counted = await network(true)
  const other = await network(true)
  t.true(counted.link?.canCount)
  const before = await tracked()
  await runIn(counted.names.namespacePath, ['python3', '-c', FLOOD, PUBLIC])
  const open = (await tracked()) - before
  t.true(open > 4000 && open <= 4096, `${open} of 10000`)
  t.is(await probeTcp(counted.names.namespacePath, PUBLIC, 80, 1), 'silent')
  t.is(await probeTcp(other.names.namespacePath, PUBLIC, 80, 20), 'open', 'each job has a limit of its own')

  const rules = hostRules(other.names, { ...(other.link as EgressLink), wan: ['eth0'], canCount: false })
  await runIn(world.path(0), ['nft', '-f', '-'], `delete table ip ${other.names.table}\n${rules}`)
  const earlier = await tracked()
  await runIn(other.names.namespacePath, ['python3', '-c', FLOOD, PUBLIC])
  const burst = (await tracked()) - earlier
  t.true(burst > 4096 && burst < 9000, `${burst} of 10000`)
  for (const { name } of [counted, other]) await host.call('destroy', name)
  await nothingLeft(t)
})

/** The number of connections that the host tracks. */
async function tracked(): Promise<number> {
  return Number(await runIn(world.path(0), ['sh', '-c', 'cat /proc/sys/net/netfilter/nf_conntrack_count']))
}

async function forwarding(): Promise<string> {
  return (await runIn(world.path(0), ['sh', '-c', 'cat /proc/sys/net/ipv4/conf/eth0/forwarding'])).trim()
}

async function nothingLeft(t: { is: (a: unknown, b: unknown, message?: string) => void }): Promise<void> {
  t.is(await runIn(world.path(0), ['nft', 'list', 'tables']), '', 'no table')
  t.is((await runIn(world.path(0), ['ip', '-o', 'link'])).includes('swe'), false, 'no link')
  t.is(await forwarding(), '0', 'the host forwards nothing again')
  t.is(existsSync(join(state.path, 'jobs')) && (await run(['ls', join(state.path, 'jobs')])) !== '', false, 'no folder')
}
