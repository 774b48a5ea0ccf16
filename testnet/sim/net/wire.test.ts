import test from 'ava'
import type { Recorder } from '../metrics/recorder.ts'
import { WireBytes } from './wire.ts'

/** What two nodes send in a measured phase that begins at 60 s. `act` may move the clock. */
function sentBy(act: (wire: WireBytes, clock: { now: number }, online: Uint8Array) => void): number[] {
  const clock = { now: 60_000 }
  const online = Uint8Array.of(1, 1)
  const wire = new WireBytes(online, () => clock.now)
  wire.stream(0, 1)
  wire.measure()
  act(wire, clock, online)
  const samples: number[] = []
  const sample = (name: string, bytes: number): void => {
    if (name === 'wire_bytes_sent') samples.push(bytes)
  }
  wire.record({ sample } as Recorder)
  return samples
}

for (const [what, bytes, isReceived, expected] of [
  // As in a packet capture: the message, a window update, and its ACK.
  ['a heartbeat', 196, true, [292 + 66, 96]],
  ['a lost message', 196, false, [292, 0]],
  ['a message of four segments', 5000, true, [5030 + 4 * 66 + 66, 96 + 2 * 66]]
] as const)
  test(`the packets of ${what}`, (t) => {
    const sent = sentBy((wire) => wire.message(0, 1, bytes, isReceived))
    t.deepEqual(sent, [...expected])
  })

test('keep-alives count while a node is online', (t) => {
  const sent = sentBy((wire, clock, online) => {
    clock.now += 30_000
    wire.keepAlive(1)
    online[1] = 0
    clock.now += 30_000
  })
  t.deepEqual(sent, [2 * 258, 258])
})

test('a lease counts only within the measured phase', (t) => {
  const leasedSince = (sinceMs: number): number[] =>
    sentBy((wire, clock) => {
      clock.now = 90_000
      wire.lease(0, 1, sinceMs)
    })
  t.deepEqual(leasedSince(0), leasedSince(60_000))
  t.true((leasedSince(60_000)[0] ?? 0) > (leasedSince(75_000)[0] ?? 0))
  t.deepEqual(leasedSince(Infinity), [258, 258])
})
