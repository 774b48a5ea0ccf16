import { createSocket } from 'node:dgram'
import { once } from 'node:events'
import test, { type ExecutionContext } from 'ava'
import type { Endpoint } from '../../../protocol/messages/messages.ts'
import { type DatagramPort, datagramPort } from './datagram-port.ts'
import { queryMappedAddress, classifyNat } from './stun-client.ts'
import { StunServer } from './stun-server.ts'
import { decodeReply, decodeRequest, encodeReply, encodeRequest, REQUEST_BYTES } from './stun-wire.ts'

const id = Buffer.from('0102030405060708090a0b0c', 'hex')

async function socketOf(t: ExecutionContext) {
  const socket = createSocket('udp4')
  socket.bind(0, '127.0.0.1')
  await once(socket, 'listening')
  t.teardown(() => socket.close())
  return socket
}

async function startServer(t: ExecutionContext) {
  const server = await StunServer.start(0)
  if (server === undefined) throw new Error('no port is free')
  t.teardown(() => server.stop())
  return { address: '127.0.0.1', port: server.port }
}

interface Router {
  portOf: (to: Endpoint, sent: number) => number
  lets: (wasAsked: boolean) => boolean
}

/**
 * A socket behind a simulated router: `portOf` gives the public port of a datagram, and `lets` says which answers come in.
 */
function behindRouter(port: DatagramPort, { portOf, lets }: Router): DatagramPort {
  const asked = new Set<number>()
  let sent = 0
  const mappedPorts = new Map<string, number>()
  return {
    send: (bytes, to) => {
      asked.add(to.port)
      mappedPorts.set(Buffer.from(bytes.subarray(8, 20)).toString('hex'), portOf(to, sent++))
      port.send(bytes, to)
    },
    listen: (handler) =>
      port.listen((bytes, from) => {
        const reply = decodeReply(bytes)
        if (reply === undefined || !lets(asked.has(from.port))) return
        const mapped = { address: '203.0.113.7', port: mappedPorts.get(Buffer.from(reply.id).toString('hex')) ?? 0 }
        handler(encodeReply({ ...reply, mapped }), from)
      })
  }
}

const onlyAsked = (wasAsked: boolean): boolean => wasAsked
/** All answers come at once, unless the host is busy. */
const patient = { timeoutMs: 30_000 }

test('requests and replies keep their values, and no reply is longer than its request', (t) => {
  t.deepEqual(decodeRequest(encodeRequest({ id, fromOtherPort: true })), { id, fromOtherPort: true })
  for (const address of ['203.0.113.7', '2001:db8::7', '::1']) {
    const reply = { id, mapped: { address, port: 51_820 }, otherPort: 4102 }
    const bytes = encodeReply(reply)
    t.deepEqual(decodeReply(bytes), reply)
    t.true(bytes.length <= REQUEST_BYTES)
  }
  const local = encodeReply({ id, mapped: { address: 'fe80::7%eth0', port: 51_820 }, otherPort: undefined })
  t.is(decodeReply(local)?.mapped.address, 'fe80::7', 'a neighbour on the same link')
  t.is(decodeRequest(encodeRequest({ id, fromOtherPort: false }).subarray(0, 60)), undefined, 'a short request')
  t.is(decodeReply(Buffer.from('hello')), undefined)
})

test('a socket learns its own address from a STUN server, and that UDP is open to it', async (t) => {
  const socket = await socketOf(t)
  const server = await startServer(t)
  const mapped = { address: '127.0.0.1', port: socket.address().port }
  t.deepEqual(await queryMappedAddress(datagramPort(socket), [server], patient), mapped)
  t.deepEqual(await classifyNat(datagramPort(socket), [server], patient), { udp: 'open', mapped })
})

test('routers are told apart by the ports that they show and by what they let in', async (t) => {
  const port = datagramPort(await socketOf(t))
  const servers = [await startServer(t)]
  const view = async (router: Router) => (await classifyNat(behindRouter(port, router), servers, patient)).udp
  t.is(await view({ portOf: () => 40_000, lets: onlyAsked }), 'easy')
  t.is(await view({ portOf: (to) => to.port - 1, lets: onlyAsked }), 'hard')
  const unsteady = await classifyNat(
    behindRouter(port, { portOf: (_, sent) => 40_000 + sent, lets: onlyAsked }),
    servers,
    patient
  )
  t.like(unsteady, { udp: 'none', problem: 'the NAT changes the port for each datagram' })
})

test('where no datagram comes back, UDP can do nothing', async (t) => {
  const port = behindRouter(datagramPort(await socketOf(t)), { portOf: () => 1, lets: () => false })
  t.deepEqual(await classifyNat(port, [await startServer(t)], { timeoutMs: 50 }), { udp: 'none' })
  t.is(await queryMappedAddress(port, []), undefined)
})

test('a datagram that cannot be sent is lost, and does not end the node', async (t) => {
  const socket = createSocket('udp4')
  socket.bind(0)
  await once(socket, 'listening')
  const port = datagramPort(socket)
  t.notThrows(() => port.send(Buffer.from('to port 0'), { address: '127.0.0.1', port: 0 }))
  socket.close()
  t.notThrows(() => port.send(Buffer.from('too late'), { address: '127.0.0.1', port: 9 }))
})
