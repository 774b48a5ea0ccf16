import test from 'ava'
import type { UdpReach } from '../../../protocol/messages/messages.ts'
import { type MeshMode, type Side, streamHint, whyStreams } from './choice.ts'

function side(address: string, udp: UdpReach, streams: MeshMode['streams'] = 'auto'): Side {
  return { endpoints: [{ address, port: 51_820 }], ...streamHint({ hasWireguard: true, streams }, udp) }
}

test('a pair keeps WireGuard unless one side rules it out, or its UDP would have to pass a block', (t) => {
  const usesStreams = (other: Side): boolean => {
    const own = side('10.0.0.1', 'easy')
    t.is(whyStreams(own, other), whyStreams(other, own))
    return whyStreams(own, other) !== undefined
  }
  t.false(usesStreams(side('192.168.1.2', 'hard')))
  t.true(usesStreams(side('192.168.1.2', 'none')))
  t.false(usesStreams(side('10.0.0.2', 'none')))
  t.true(usesStreams(side('10.0.0.2', 'open', 'always')))
})
