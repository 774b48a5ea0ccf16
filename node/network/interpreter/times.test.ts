/** Nodes whose clocks differ tell each other their times, although they drop each other's messages. */
import test from 'ava'
import { type ClockView, PeerClocks } from '../clocks.ts'
import { createIdentity } from '../p2p/identity.ts'
import { interpret, scripted } from './_fakes.ts'
import type { Interpreter } from './interpreter.ts'
import type { Network } from './world.ts'

const HOUR = 3_600_000

/** Nodes with these clocks, which can all send to each other. Each answers a question about an unknown job. */
function nodes(...shifts: number[]) {
  const add = adder()
  return shifts.map((shiftMs) => add(shiftMs))
}

/** Returns a function that adds a node. Of nodes with the same key, the last one gets all messages. */
function adder() {
  const all = new Map<string, Interpreter<string[], { type: string }>>()
  return (shiftMs = 0, identity = createIdentity()) => {
    const { peer, sign } = identity
    const answeredOthers: string[] = []
    const onOthersAnswer = (from: string): void => void answeredOthers.push(from)
    const clock = { monoMs: () => Math.floor(performance.now()), wallMs: () => Date.now() + shiftMs }
    const clocks = new PeerClocks(clock)
    const network = {
      self: peer,
      learn: () => {},
      send: async (to: string, _: string, bytes: Uint8Array) => void all.get(to)?.receive(bytes, peer, 'direct')
    } as unknown as Network
    const stateMachine = scripted((input) => {
      if (input.type !== 'message' || input.message.body.type !== 'statusAsk') return {}
      const { job, attempt } = input.message.body
      const about = { of: 'commit', code: 'unknown', field: 'job', asked: job, have: '' } as const
      const body = { type: 'refusal', job, attempt, ...about, retryAfterMs: 0, final: true } as const
      return { effects: [{ type: 'send', to: input.message.from, body, ttlMs: 60_000 }] }
    })
    const { interpreter } = interpret(stateMachine, { network, sign, clock, clocks, onOthersAnswer })
    all.set(peer, interpreter)
    return { peer, identity, interpreter, answeredOthers, view: (): ClockView => clocks.view() }
  }
}

for (const shiftMs of [HOUR, -HOUR, 45_000, -90_000])
  test(`with a clock that is off by ${shiftMs / 1000} s, the node and the others find out whose it is`, async (t) => {
    const [off, one, two] = nodes(shiftMs, 0, 0) as [ReturnType<typeof nodes>[number], ...ReturnType<typeof nodes>]
    for (const asked of [one!, two!]) off.interpreter.askTime(asked.peer)
    one!.interpreter.askTime(two!.peer)
    for (let tick = 0; tick < 50; tick++) await new Promise(setImmediate)
    t.like(off.view(), { verdict: 'own', compared: 2 })
    t.true(Math.abs(off.view().aheadMs - shiftMs) < 5_000)
    t.like(one!.view(), { verdict: 'right', peers: [{ peer: off.peer }] })
  })

test('a node notices answers to the questions of another one that has its key', async (t) => {
  const add = adder()
  const peer = add()
  const first = add()
  const copy = add(0, first.identity)
  copy.interpreter.askTime(peer.peer)
  for (let tick = 0; tick < 50; tick++) await new Promise(setImmediate)
  t.deepEqual(copy.answeredOthers, [], 'this was its own question')
  first.interpreter.askTime(peer.peer)
  for (let tick = 0; tick < 50; tick++) await new Promise(setImmediate)
  t.deepEqual(copy.answeredOthers, [peer.peer])
})

for (const shiftMs of [45_000, -45_000, HOUR])
  test(`a clock that is off by ${shiftMs / 1000} s is not taken for another node with the same key`, async (t) => {
    const all = nodes(shiftMs, 0, 0)
    const [off, ...others] = all
    for (const other of others) {
      other.interpreter.askTime(off!.peer)
      off!.interpreter.askTime(other.peer)
    }
    for (let tick = 0; tick < 50; tick++) await new Promise(setImmediate)
    t.deepEqual(
      all.flatMap(({ answeredOthers }) => answeredOthers),
      []
    )
  })
