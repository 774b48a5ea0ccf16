import test from 'ava'
import type { PairView } from '../../../network/paths/view.ts'
import { processOutput } from '../../terminal/output.ts'
import { networkText } from './show-network.ts'

const { out } = processOutput(false)
const nameOf = (peer: string): string => ({ a: 'amber-newt', b: 'navy-finch', r: 'kelp-puffin' })[peer] ?? peer

const pair: PairView = {
  peer: 'b',
  state: 'up',
  foundMs: 21.4,
  used: 0,
  why: 'the shortest round trip',
  mtu: 1420,
  candidates: [
    { kind: 'mapped', address: '203.0.113.7', port: 40112, rttMs: 12.04, loss: 0, mtu: 1420 },
    { kind: 'relay', address: '198.51.100.4', port: 40001, relay: 'r', rttMs: 31, loss: 0.1 },
    { kind: 'lan', address: '192.168.1.5', port: 51820 }
  ]
}

test('each pair of providers has the addresses that were tried, and which one is used and why', (t) => {
  t.is(
    networkText(out, 1, [{ attempt: 1, peer: 'a', pair }], nameOf),
    `
     WAY                ADDRESS             ROUND TRIP  BANDWIDTH  LOSS   MTU
amber-newt → navy-finch  direct, punched in 21 ms  the shortest round trip  tunnel MTU 1420
  ●  through NAT        203.0.113.7:40112      12.0 ms    unknown   0 %  1420
     relay kelp-puffin  198.51.100.4:40001     31.0 ms             10 %
     local network      192.168.1.5:51820    no answer`.slice(1)
  )
})

test('a way that works without pings is not shown as one without an answer', (t) => {
  const silent: PairView = { ...pair, candidates: [{ kind: 'public', address: '203.0.113.7', port: 51820 }] }
  t.regex(networkText(out, 1, [{ attempt: 1, peer: 'a', pair: silent }], nameOf), /● .* not measured +unknown$/)
})

test('a pair that had no way in an earlier attempt is shown with the cause, unless it has one now', (t) => {
  const failed: PairView = { ...pair, state: 'failed', why: 'UDP is blocked here', candidates: [] }
  const paths = [
    { attempt: 1, peer: 'a', pair: failed },
    { attempt: 2, peer: 'a', pair: failed },
    { attempt: 2, peer: 'b', pair: { ...failed, peer: 'a' } },
    { attempt: 3, peer: 'b', pair: { ...pair, peer: 'a' } }
  ]
  const headings = networkText(out, 3, paths, nameOf)
    .split('\n')
    .filter((line) => line.includes('→'))
  t.deepEqual(headings, [
    'attempt 2: amber-newt → navy-finch  no path: UDP is blocked at amber-newt',
    'navy-finch → amber-newt  direct, punched in 21 ms  the shortest round trip  tunnel MTU 1420'
  ])
})

test('bandwidth is shown in the direction of the arrow', (t) => {
  const paths = [
    { attempt: 1, peer: 'a', pair: { ...pair, receiveMbps: 2412 } },
    { attempt: 1, peer: 'b', pair: { ...pair, peer: 'a', receiveMbps: 38.2 } }
  ]
  const text = networkText(out, 1, paths, nameOf)
  t.regex(text, /amber-newt → navy-finch.*\n.* 38 Mbit\/s/)
  t.regex(text, /navy-finch → amber-newt.*\n.* 2\.4 Gbit\/s/)
})
