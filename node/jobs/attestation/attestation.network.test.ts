import { mkdirSync } from 'node:fs'
import { join } from 'node:path'
import test, { type ExecutionContext } from 'ava'
import { systemClock } from '../../core/clock.ts'
import { type Membership, saveMembership } from '../../core/config/membership.ts'
import { HOUR_MS } from '../../core/text/duration.ts'
import { until } from '../../machine/privileged/host/wait.ts'
import type { SwarmNode } from '../node.ts'
import { needs, TestNetwork } from '../running/_network.ts'
import type { NodeOverrides } from '../running/assembly/overrides.ts'
import { readToken } from '../tokens/token.ts'
import { type Attestation, RENEW_MS, VALID_MS } from './attestation.ts'
import { softTpm } from './evidence/_tpm.ts'

async function setUp(t: ExecutionContext, program = async (): Promise<number> => 0) {
  // A token drops a machine after six missed check-ins, which a busy computer must not cause.
  const network = await TestNetwork.create(t, { program }, { checkInMs: 1500 })
  const time = { aheadMs: 0 }
  const clock = { ...systemClock, wallMs: () => Date.now() + time.aheadMs }
  const owner = await network.start('owner', 'requester', { clock })
  const { token } = owner.tokens.create({ mine: false, attested: true, expiresAt: Date.now() + 24 * HOUR_MS })
  const tpm = softTpm()
  owner.attestation.addImage('v1', tpm.measurements)
  owner.attestation.addMachine('rack', { identity: tpm.identity })
  return {
    network,
    owner,
    tpm,
    time,
    async boot(name: string, quote: NonNullable<NodeOverrides['quote']> = tpm.quote): Promise<SwarmNode> {
      mkdirSync(join(network.dir, name), { mode: 0o700 })
      saveMembership(join(network.dir, name), readToken(token) as Membership)
      return await network.start(name, 'provider', { quote }, { allow: 'me', price: '5' })
    },
    submit: async (only: string) =>
      await owner.submit(await network.submission(undefined, { only, needs: { ...needs, nodes: 1 } })),
    soon: async (holds: () => boolean) => void t.true(await until(holds, 60_000, 20), String(holds))
  }
}

const attested = (owner: SwarmNode): string[] => Object.keys(owner.people.contacts.attested ?? {})

test('a job goes to the attested machine, and a cheaper provider hears nothing of it', async (t) => {
  const { network, owner, boot, submit, soon } = await setUp(t)
  const cheap = await network.start('cheap', 'provider')
  await cheap.people.join(owner.people.invite('cheap', Date.now() + HOUR_MS))
  await t.throwsAsync(submit('attested'), { message: /nothing was sent; `swarm attest`/ })
  const rack = await boot('rack')
  await soon(() => attested(owner).includes(rack.peer) && rack.provider.view().settings.friends?.length === 1)
  t.deepEqual(rack.provider.view().settings.friends, [owner.peer], "it serves none of the owner's friends")

  for (const only of ['attested', '@attested']) {
    const { job } = await submit(only)
    const { outcome, members } = await owner.wait(job)
    t.deepEqual([outcome?.cause, members.map(({ peer }) => peer)], ['succeeded', [rack.peer]])
    t.like(await owner.audit.ofJob(job), [{ peer: rack.peer, attestedImage: 'v1' }])
    t.deepEqual(await cheap.history(job), [])
  }
  t.like(
    (await owner.machines.list()).find(({ peer }) => peer === rack.peer),
    { attestedImage: 'v1' }
  )
  await t.throwsAsync(submit('mine,attested'), { message: /cannot be combined/ })
  t.throws(() => owner.people.invite('Attested', Date.now() + HOUR_MS), { message: /reserved/ })
})

test('another image, another TPM and no TPM are refused with the reason, and are no friends', async (t) => {
  const { owner, tpm, boot, soon } = await setUp(t)
  tpm.pcrs[12] = '0123'.repeat(16)
  const reasons = [
    [await boot('options'), /^PCR 12 .* of rack is not zero/],
    [await boot('other', softTpm().quote), /is not that of a listed machine/],
    [await boot('none', async () => await Promise.reject(new Error('no TPM'))), /it reports: no TPM/]
  ] as const
  await soon(() => owner.attestation.view.refused.length === reasons.length)
  for (const [node, reason] of reasons) {
    t.regex(owner.attestation.view.refused.find(({ peer }) => peer === node.peer)?.reason ?? '', reason)
    t.is(owner.people.relationOf(node.peer), 'stranger')
  }
  t.deepEqual(attested(owner), [])
})

test('removing the image blocks new jobs and names the running one; listing it again admits the machine', async (t) => {
  const done = Promise.withResolvers<number>()
  t.teardown(() => done.resolve(0))
  const { owner, tpm, boot, submit, soon } = await setUp(t, async () => await done.promise)
  const rack = await boot('rack')
  await soon(() => attested(owner).length === 1)
  const { job } = await submit('attested')
  await owner.wait(job, { until: 'running' })

  owner.attestation.remove('v1')
  t.deepEqual(attested(owner), [])
  await t.throwsAsync(submit('attested'), { message: /nothing was sent/ })
  await soon(() => owner.job(job).noLongerAllowed?.join() === 'rack')
  await soon(() => /PCR 11/.test(owner.attestation.view.refused[0]?.reason ?? ''))
  done.resolve(0)
  t.is((await owner.wait(job)).outcome?.cause, 'succeeded')

  owner.attestation.addImage('v1', tpm.measurements)
  await soon(() => attested(owner).includes(rack.peer))
})

test('a member is unattested as soon as it is de-listed, its verdict expires or its quote fails', async (t) => {
  const done = Promise.withResolvers<number>()
  const { owner, tpm, time, boot, submit, soon } = await setUp(t, async () => await done.promise)
  t.teardown(() => done.resolve(0))
  const { peer } = await boot('rack')
  await soon(() => attested(owner).length === 1)
  const { job } = await submit('attested')
  await owner.wait(job, { until: 'running' })
  const wrongQuote = await tpm.quote(Buffer.alloc(32))
  const attestation = owner.attestation as Attestation
  const causes = {
    'de-listed': () => owner.attestation.remove('v1'),
    expired: () => (time.aheadMs = VALID_MS),
    failed: () => {
      time.aheadMs = RENEW_MS
      attestation.challenge(peer)
      time.aheadMs = 0
      attestation.verifyEvidence(peer, wrongQuote)
    }
  }
  for (const [title, cause] of Object.entries(causes)) {
    cause()
    t.deepEqual(owner.unattestedMembers(job), [{ name: 'rack', isRevoked: title !== 'expired' }], title)
    time.aheadMs = 0
    owner.attestation.addImage('v1', tpm.measurements)
    await soon(() => owner.unattestedMembers(job).length === 0)
  }
})

test('a verdict is renewed hourly, expires without a quote, and ends with its token', async (t) => {
  const { owner, tpm, time, boot, soon } = await setUp(t)
  let hasTpm = true
  await boot('rack', async (data) => (hasTpm ? await tpm.quote(data) : await Promise.reject(new Error('gone'))))
  await soon(() => attested(owner).length === 1)
  const verifiedAt = (): number => owner.attestation.view.attested[0]?.at ?? 0
  const first = verifiedAt()
  time.aheadMs += RENEW_MS
  await soon(() => verifiedAt() >= first + RENEW_MS)
  hasTpm = false
  time.aheadMs += VALID_MS
  t.deepEqual(attested(owner), [])
  hasTpm = true
  await soon(() => attested(owner).length === 1)
  await owner.tokens.revoke(owner.tokens.view[0]?.id ?? '')
  t.deepEqual(attested(owner), [])
})

test('a restart of the requester keeps the verdict', async (t) => {
  const { network, owner, boot, soon } = await setUp(t)
  const rack = await boot('rack')
  await soon(() => attested(owner).length === 1)
  await network.crash('owner')
  await network.crash('rack')
  t.deepEqual(attested(await network.start('owner', 'requester', { checkInMs: HOUR_MS })), [rack.peer])
})

test('a reboot leaves no offline machine in the list', async (t) => {
  const { network, owner, boot, soon } = await setUp(t)
  const listed = async (): Promise<string[]> => (await owner.machines.list()).map(({ peer }) => peer)
  const first = await boot('first')
  await soon(() => attested(owner).includes(first.peer))
  t.deepEqual(await listed(), [owner.peer, first.peer])
  await network.crash('first')
  const second = await boot('second')
  await soon(() => attested(owner).includes(second.peer) && owner.tokens.view[0]?.machines.length === 1)
  t.deepEqual(await listed(), [owner.peer, second.peer])
})
