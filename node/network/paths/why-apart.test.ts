import test from 'ava'
import { type ConnectionDiagnostics, explainNoConnection } from './why-apart.ts'

const facts: ConnectionDiagnostics = {
  view: { udp: 'easy' },
  isFound: false,
  isInitiator: true,
  relays: 1,
  refusals: []
}

test('a person reads what to change here if two members cannot reach each other', (t) => {
  const why = (over: Partial<ConnectionDiagnostics>): string => explainNoConnection({ ...facts, ...over })
  t.is(why({ view: { udp: 'none' } }), 'UDP is blocked here: allow outbound UDP in the router or firewall')
  const problem = 'the NAT changes the port for each datagram'
  t.is(why({ view: { udp: 'none', problem } }), problem)
  t.regex(why({ relays: 0, view: { udp: 'hard' } }), / here .*no relay is known: forward a UDP port/)
  t.is(why({ relays: 0 }), 'no direct path, and no relay is known')
  t.is(why({ refusals: ['it relays for 64 pairs already'] }), 'a relay refused: it relays for 64 pairs already')
  t.regex(why({ isFound: true }), /WireGuard/)
  t.is(why({}), '', 'the cause is at the other member')
})

test('a responder names only causes at its own end, since the initiator may just be slow', (t) => {
  const why = (over: Partial<ConnectionDiagnostics>): string =>
    explainNoConnection({ ...facts, isInitiator: false, ...over })
  t.deepEqual([why({ relays: 0 }), why({ isFound: true })], ['', ''])
  t.regex(why({ view: { udp: 'none' } }), /UDP is blocked here/)
})
