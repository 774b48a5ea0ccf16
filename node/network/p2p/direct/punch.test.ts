import { randomBytes } from 'node:crypto'
import { install } from '@sinonjs/fake-timers'
import test from 'ava'
import type { Endpoint } from '../../../../protocol/messages/common.ts'
import { Punch, PUNCH_MS, type PunchOptions } from './punch.ts'

const secrets = [randomBytes(16), randomBytes(16)] as const
const { signal } = new AbortController()
const HOME_A = { address: '45.0.0.1', port: 4001 }
const HOME_B = { address: '45.1.0.1', port: 4002 }
const keyOf = ({ address, port }: Endpoint) => `${address}:${port}`

interface Home {
  sent: Array<{ bytes: Uint8Array; to: Endpoint }>
  receive: (bytes: Uint8Array, from: Endpoint) => void
}

/** Makes sockets behind routers that let datagrams in only from where one was sent to. */
function internet() {
  const homes = new Map<string, Home>()
  return (own: Endpoint) => {
    const home: Home = { sent: [], receive: () => {} }
    homes.set(keyOf(own), home)
    const socket: PunchOptions['socket'] = {
      send: (bytes, to) => {
        home.sent.push({ bytes, to })
        const target = homes.get(keyOf(to))
        if (target?.sent.some((earlier) => keyOf(earlier.to) === keyOf(own)) === true) target.receive(bytes, own)
      },
      listen: (handler) => {
        home.receive = handler
        return () => {
          home.receive = () => {}
        }
      }
    }
    return { home, socket }
  }
}

test.serial('two nodes whose routers only let answers in find each other', async (t) => {
  const clock = install()
  t.teardown(() => clock.uninstall())
  const connect = internet()
  const a = connect(HOME_A)
  const b = connect(HOME_B)
  const other = new Punch({ socket: b.socket, candidates: [HOME_A], secrets, isInitiator: false, signal })
  const punch = new Punch({
    socket: a.socket,
    candidates: [{ address: '192.168.1.2', port: 4002 }, HOME_B],
    secrets,
    isInitiator: true,
    signal
  })
  t.deepEqual(await punch.answered, HOME_B)
  t.true(other.isProven(HOME_A))
  t.false(other.isProven({ ...HOME_A, port: 4003 }))
  punch.end()
  other.end()
})

test.serial('an address that does not answer gets 13 datagrams of 20 bytes, whatever the peer claims', async (t) => {
  const clock = install()
  t.teardown(() => clock.uninstall())
  const { home, socket } = internet()(HOME_A)
  const punch = new Punch({ socket, candidates: [HOME_B], secrets, isInitiator: true, signal })
  clock.tick(PUNCH_MS * 10)
  t.is(await punch.answered, undefined)
  t.is(home.sent.length, 13)
  t.true(home.sent.every(({ bytes }) => bytes.length === 20))
})

test.serial('nobody but the peer gets an answer, and not even the peer with its own datagrams', async (t) => {
  const clock = install()
  t.teardown(() => clock.uninstall())
  const { home, socket } = internet()(HOME_A)
  const punch = new Punch({ socket, candidates: [HOME_B], secrets, isInitiator: true, signal })
  const [own = Buffer.alloc(0)] = home.sent.map(({ bytes }) => bytes)
  for (const bytes of [own, randomBytes(20), Buffer.alloc(0), own.subarray(0, 19)]) home.receive(bytes, HOME_B)
  t.is(home.sent.length, 1)
  t.false(punch.isProven(HOME_B))
  punch.end()
})
