import { createSocket, type Socket } from 'node:dgram'
import { once } from 'node:events'
import { Resolver } from 'node:dns/promises'
import test from 'ava'
import { publicAddressTest } from '../privileged/egress/egress-ranges.ts'
import { NameForwarder } from './name-forwarder.ts'
import { decode, encode, type Question } from 'dns-packet'
import { encodeDnsResponse, Code, readQuestion } from './dns-message.ts'

const PUBLIC = '203.0.113.10'
const NAMES: Record<string, string[]> = {
  'www.example.com': [PUBLIC, '198.51.100.7'],
  'nas.example.com': ['192.168.1.5'],
  'half.example.com': [PUBLIC, '10.0.0.1'],
  'own.example.com': ['198.51.100.99'],
  'meta.example.com': ['169.254.169.254']
}

/** A DNS message with one question. */
function query(name: string, ...others: Question[]): Buffer {
  return encode({ type: 'query', id: 7, questions: [{ type: 'A', name }, ...others] })
}

/** Starts a name server that knows `NAMES` and adds each name that it is asked for to `asked`. */
async function upstream(asked: string[]): Promise<Socket> {
  const socket = createSocket('udp4')
  socket.on('message', (packet, from) => {
    const question = readQuestion(packet)
    if (question === undefined) return
    const name = question.name.toLowerCase()
    asked.push(name)
    const found = (NAMES[name] ?? []).map((address) => ({ address, ttl: 9 }))
    socket.send(encodeDnsResponse(question, found.length > 0 ? Code.ok : Code.unknown, found), from.port, from.address)
  })
  socket.bind(0, '127.0.0.1')
  await once(socket, 'listening')
  return socket
}

test.serial(
  'a job’s name server returns only public addresses, and never asks for names of the local network',
  async (t) => {
    const asked: string[] = []
    const server = await upstream(asked)
    const forwarder = await NameForwarder.open({
      address: '127.0.0.1',
      port: 0,
      own: ['198.51.100.96/28'],
      servers: [`127.0.0.1:${server.address().port}`],
      timeoutMs: 60_000
    })
    t.teardown(() => {
      forwarder.close()
      server.close()
    })
    const resolver = new Resolver({ timeout: 600_000, maxTimeout: 600_000, tries: 1 })
    resolver.setServers([`127.0.0.1:${forwarder.port}`])
    t.deepEqual((await resolver.resolve4('www.example.com')).sort(), ['198.51.100.7', PUBLIC])
    t.deepEqual(await resolver.resolve4('WWW.example.com', { ttl: true }).then(([first]) => first?.ttl), 9)
    for (const name of ['nas.example.com', 'half.example.com', 'own.example.com', 'meta.example.com'])
      await t.throwsAsync(resolver.resolve4(name), { code: 'EREFUSED' }, name)
    t.is(forwarder.refused, 4)
    forwarder.forbid(['198.51.100.7'])
    await t.throwsAsync(
      resolver.resolve4('www.example.com'),
      { code: 'EREFUSED' },
      'an address that was forbidden later is refused'
    )
    await t.throwsAsync(resolver.resolve4('own.example.com'), { code: 'EREFUSED' }, 'earlier ones are still refused')
    for (const name of ['gone.example.com', 'printer.local', 'nas.lan', 'localhost', 'router'])
      await t.throwsAsync(resolver.resolve4(name), { code: 'ENOTFOUND' }, name)
    await t.throwsAsync(resolver.resolve6('www.example.com'), { code: 'ENODATA' })
    await t.throwsAsync(resolver.resolveTxt('www.example.com'), { code: 'EREFUSED' })
    await t.throwsAsync(resolver.reverse('192.168.1.5'), { code: 'ENOTFOUND' })
    const client = createSocket('udp4')
    t.teardown(() => client.close())
    const unusual = ['*.example.com', 'a/b.example.com', 'bücher.example', 'nas.l\\097n'].map((name) => query(name))
    for (const packet of [...unusual, query('nas.lan_').fill('.', 20, 21)]) {
      client.send(packet, forwarder.port, '127.0.0.1')
      const [answer] = (await once(client, 'message')) as [Buffer]
      t.is(answer.readUInt8(3) & 15, Code.unknown, packet.toString())
    }
    t.deepEqual(
      [...new Set(asked)].sort(),
      [...Object.keys(NAMES), 'gone.example.com'].sort(),
      'no local name is asked for'
    )
  }
)

test('an answer has as many addresses as fit into 512 bytes', (t) => {
  const found = Array.from({ length: 40 }, (_, index) => ({ address: `203.0.113.${index}`, ttl: 9 }))
  for (const [name, count] of [
    ['www.example.com', 15],
    [`${'long.'.repeat(30)}example.com`, 1]
  ] as const) {
    const packet = encodeDnsResponse({ id: 7, type: 'A', name }, Code.ok, found)
    t.true(packet.length <= 512)
    t.is(decode(packet).answers?.length, count)
  }
})

test('packets other than a single plain question are ignored', (t) => {
  t.like(readQuestion(query('A.Example.com')), { id: 7, name: 'A.Example.com', type: 'A' })
  const bad: Array<[string, Buffer]> = [
    ['empty', Buffer.alloc(0)],
    ['a header alone', query('a.b').subarray(0, 12)],
    ['cut in the name', query('abcdef.gh').subarray(0, 16)],
    ['an answer', query('a.b').fill(0x80, 2, 3)],
    ['two questions', query('a.b', { type: 'A', name: 'c.d' })],
    ['another class', query('a.b').fill(3, 20)],
    ['a compressed name', query('a.b').fill(0xc0, 12, 13)],
    ['too long', Buffer.concat([query('a.b'), Buffer.alloc(600)])]
  ]
  for (const [what, packet] of bad) t.is(readQuestion(packet), undefined, what)
  let seed = 1
  const random = (): number => (seed = (seed * 48_271) % 2_147_483_647)
  t.notThrows(() => {
    for (let round = 0; round < 2_000; round++)
      readQuestion(Buffer.from(Array.from({ length: random() % 80 }, () => random() % 256)))
  })
})

test('a job may reach every address except special ranges and the host’s own networks', (t) => {
  const allowed = publicAddressTest(['93.184.216.0/24', '8.8.4.4'])
  for (const address of [
    '8.8.8.8',
    '1.1.1.1',
    '100.63.255.255',
    '100.128.0.1',
    '172.15.0.1',
    '172.32.0.1',
    '203.0.113.10'
  ])
    t.true(allowed(address), address)
  for (const address of [
    ...['0.0.0.0', '10.1.2.3', '100.64.0.1', '100.127.255.255', '127.0.0.1', '127.9.9.9', '169.254.169.254'],
    ...['172.16.0.1', '172.31.255.255', '192.168.0.1', '198.18.0.1', '198.19.255.255', '224.0.0.1', '255.255.255.255'],
    ...['93.184.216.34', '8.8.4.4', '::1', '::ffff:10.0.0.1', 'fd00::1', '8.8.8', '', 'www.example.com']
  ])
    t.false(allowed(address), address)
})
