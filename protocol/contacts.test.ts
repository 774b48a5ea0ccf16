import test from 'ava'
import type { Contacts } from './contacts.ts'
import type { AudienceRule } from './job-spec.ts'
import { classify, describeAudience, isInAudience, withPoolProviders } from './requester/audience.ts'

const CONTACTS: Contacts = {
  mine: ['me'],
  friends: { a: 'anna', b: 'ben', c: 'cleo' },
  banned: ['c'],
  attested: { b: 'locked' }
}
const ruleOf = (fields: Partial<AudienceRule>): AudienceRule => ({ label: 'rule', names: [], peers: [], ...fields })

const ROWS: Array<[rules: Array<Partial<AudienceRule>>, allowed: string, contacts?: Partial<Contacts>]> = [
  [[], 'me a b x'],
  [[], 'me', { confinedTo: 'me' }],
  [[{ group: 'mine' }], 'me'],
  [[{ group: 'friends' }], 'me a b'],
  [[{ names: ['anna', 'cleo'], peers: ['x'] }], 'a x'],
  [[{ group: 'friends' }, { peers: ['a', 'x'] }], 'a'],
  [[{ names: ['gone'] }], ''],
  [[{ names: ['attested'] }], 'b'],
  [[{ names: ['attested'] }], 'a', { friends: { a: 'attested' } }],
  [[{ names: ['@attested'] }], 'b', { friends: { a: 'attested' } }],
  [[{ names: ['attested', 'anna'] }], 'a'],
  [[{ names: ['attested'], group: 'mine' }], 'me'],
  [[{ names: ['attested'], peers: ['x'] }], 'x']
]

test('a provider must satisfy every rule, and not be banned', (t) => {
  for (const [rules, allowed, contacts] of ROWS) {
    const allows = (peer: string) => isInAudience({ ...CONTACTS, ...contacts }, rules.map(ruleOf), peer)
    t.is(['me', 'a', 'b', 'c', 'x'].filter(allows).join(' '), allowed, JSON.stringify(rules))
  }
})

test('a rule extends to the providers of an allowed pool, unless it asks for attestation', (t) => {
  const providers = [{ peer: 'alone' }, ...['b', 'c', 'x'].map((pool) => ({ peer: `of ${pool}`, pool }))]
  t.deepEqual(withPoolProviders(CONTACTS, ruleOf({ group: 'friends' }), providers).peers, ['of b'])
  t.deepEqual(withPoolProviders(CONTACTS, ruleOf({ names: ['attested'] }), providers).peers, [])
})

test('the user learns who a provider is, and what restricts a job', (t) => {
  t.deepEqual(
    ['me', 'b', 'constructor'].map((peer) => classify(CONTACTS, peer)),
    [{ relation: 'mine' }, { relation: 'friend', attestedImage: 'locked' }, { relation: 'stranger' }]
  )
  t.is(describeAudience(CONTACTS, [ruleOf({})]), 'rule')
  t.regex(describeAudience({ ...CONTACTS, confinedTo: 'me' }), /swarm friend confirm/)
})
