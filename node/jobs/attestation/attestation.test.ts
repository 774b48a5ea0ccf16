import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import test, { type ExecutionContext } from 'ava'
import { audienceOf, withPoolProviders } from '../../../protocol/requester/audience.ts'
import { parseRule } from '../people/audience-rules.ts'
import { Attestation } from './attestation.ts'
import { softTpm } from './evidence/_tpm.ts'
import { qualifyingData } from './evidence/quote.ts'
import { QUOTED_PCRS } from './evidence/schema.ts'

function setUp(t: ExecutionContext) {
  const dir = mkdtempSync(join(tmpdir(), 'swarm-attestation-'))
  t.teardown(() => rmSync(dir, { recursive: true }))
  const attestation = new Attestation({
    dataDir: dir,
    network: 'lab',
    self: 'owner',
    now: Date.now,
    onChange: () => {}
  })
  const tpm = softTpm()
  attestation.addImage('v1', tpm.measurements)
  attestation.addMachine('rack', { identity: tpm.identity })
  const answer = async (challenged: string, ids: object = {}) => {
    const nonce = attestation.challenge(challenged) ?? ''
    return await tpm.quote(qualifyingData({ network: 'lab', owner: 'owner', peer: challenged, nonce, ...ids }))
  }
  return { attestation, tpm, answer }
}

test('a refusal names each register that differs', async (t) => {
  const { attestation, tpm, answer } = setUp(t)
  for (const pcr of QUOTED_PCRS) {
    const before = tpm.pcrs[pcr]
    tpm.pcrs[pcr] = '0123'.repeat(16)
    t.regex(attestation.verifyEvidence('peer', await answer('peer')) ?? '', new RegExp(`^PCR ${pcr} `))
    tpm.pcrs[pcr] = before
  }
  t.is(attestation.verifyEvidence('peer', await answer('peer')), undefined)
})

test('an entry that lacks the values for firmware without the optional event gets them once it is listed again', async (t) => {
  const { attestation, tpm, answer } = setUp(t)
  tpm.pcrs[4] = '0123'.repeat(16)
  t.regex(attestation.verifyEvidence('peer', await answer('peer')) ?? '', /swarm attest add-image v1 FILE$/)
  attestation.addImage('v1', { ...tpm.measurements, pcr4WithoutAction: [tpm.pcrs[4]] })
  // A file without them takes nothing away.
  attestation.addImage('v1', tpm.measurements)
  t.is(attestation.verifyEvidence('peer', await answer('peer')), undefined)
  t.is(attestation.view.images.length, 1)
  tpm.pcrs[4] = '4567'.repeat(16)
  t.regex(attestation.verifyEvidence('other', await answer('other')) ?? '', /^PCR 4 .* another program first$/)
})

test('a replayed or relayed quote is refused', async (t) => {
  const { attestation, answer } = setUp(t)
  const old = await answer('peer')
  attestation.challenge('peer')
  t.truthy(attestation.verifyEvidence('peer', old), 'of an earlier challenge')
  t.truthy(attestation.verifyEvidence('peer', old), 'without a challenge')
  for (const ids of [{ peer: 'honest' }, { owner: 'operator' }, { network: 'other' }])
    t.truthy(attestation.verifyEvidence('peer', await answer('peer', ids)), JSON.stringify(ids))
  t.deepEqual(attestation.verdicts, [])
})

test('a new boot replaces the verdict of the one before, and removing the machine ends it', async (t) => {
  const { attestation, answer } = setUp(t)
  for (const peer of ['first', 'second']) attestation.verifyEvidence(peer, await answer(peer))
  t.like(attestation.verdicts, { length: 1, 0: { peer: 'second', machine: 'rack', image: 'v1' } })
  attestation.remove('rack')
  t.deepEqual(attestation.verdicts, [])
})

test('a machine with a hardware report is not enrolled unverified', (t) => {
  const identity = { ...softTpm().identity, hardwareReport: 'AAAA' }
  t.throws(() => setUp(t).attestation.addMachine('vm', { identity }), { message: /--amd-chain/ })
})

test('a friend named attested keeps that name, and no pool extends the rule', (t) => {
  const contacts = { mine: ['self'], friends: { rack: 'token-1' }, banned: [], attested: { rack: 'v1' } }
  const withFriend = { ...contacts, friends: { ...contacts.friends, tower: 'attested' } }
  t.deepEqual(audienceOf(contacts, [parseRule('attested')!]), ['rack'])
  t.deepEqual(audienceOf(withFriend, [parseRule('attested')!]), ['tower'])
  t.deepEqual(audienceOf(withFriend, [parseRule('@attested')!]), ['rack'])
  const extended = withPoolProviders(contacts, parseRule('attested')!, [{ peer: 'pod', pool: 'rack' }])
  t.deepEqual(audienceOf(contacts, [extended]), ['rack'])
})
