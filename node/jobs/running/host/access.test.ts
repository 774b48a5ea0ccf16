import test from 'ava'
import { Feature } from '../../../../protocol/fit/features.ts'
import type { PeerState } from '../../../../protocol/peer.ts'
import { running } from '../../../../protocol/provider/_bench.ts'
import { alice, JOB } from '../../../../protocol/provider/_fixtures.ts'
import { LeasePhase } from '../../../../protocol/provider/lease-phases.ts'
import { isAllowed } from '../../../files/transfer/access.ts'
import type { TransferRequest } from '../../../files/transfer/wire.ts'
import { createAccess, leaseInfo } from './access.ts'

test('only the requester gets into a lease, and only while it is billed', (t) => {
  const enters = (peer: string, phase: LeasePhase): boolean => {
    const leases = { 'j-1/2': { requester: 'fox', phase } }
    const access = createAccess(() => ({ provider: { table: { leases } } }) as unknown as PeerState)
    t.false(access.mayAttach(peer, 'j-1', 1))
    return access.mayAttach(peer, 'j-1', 2)
  }
  t.deepEqual(
    Object.values(LeasePhase).filter((phase) => enters('fox', phase)),
    ['running', 'lapsed']
  )
  t.false(enters('owl', 'running'))
})

const PEERS = ['requester', 'lead', 'member', 'delegate', 'spare', 'stranger']
const members = [{ peer: 'lead' }, { peer: 'member' }]

test("a requester gives a job's files to awarded providers, and its secrets to current members", (t) => {
  const spec = { archive: { sha256: 'code' }, requirements: { sha256: 'lock' } }
  for (const [state, attempt, digest, files, secrets] of [
    ['awarding', 2, 'code', 'lead spare', ''],
    ['running', 2, 'lock', 'lead spare', 'lead member'],
    ['running', 2, 'other', '', 'lead member'],
    ['running', 1, 'code', '', ''],
    ['ended', 2, 'code', '', '']
  ] as const) {
    const job = { state, attempt: 2, spec, awards: ['lead', 'spare'], gangs: { 1: { members }, 2: { members } } }
    const access = createAccess(() => ({ requester: { jobs: { job } } }) as unknown as PeerState)
    t.is(PEERS.filter((peer) => access.mayFetchWork(peer, 'job', attempt, digest)).join(' '), files)
    t.is(PEERS.filter((peer) => access.mayFetchEnv(peer, 'job', attempt)).join(' '), secrets)
  }
})

test('a provider gives logs, locks and results only to those whose role needs them', (t) => {
  for (const [kind, perNode, allowed] of [
    ['log', false, 'requester'],
    ['log', true, 'requester lead'],
    ['lock', false, 'lead member'],
    ['usage', true, 'requester'],
    ['change', true, 'requester'],
    ['volumes', false, PEERS.join(' ')]
  ] as const) {
    const row = { requester: 'requester', commit: { members, perNode, driver: 'lead', delegates: ['delegate'] } }
    const table = { leases: { 'job/1': row }, gangs: {}, copies: {} }
    const access = createAccess(() => ({ provider: { table } }) as unknown as PeerState)
    const request = { kind, job: 'job', attempt: 1 } as TransferRequest
    t.is(PEERS.filter((peer) => isAllowed(access, request, peer)).join(' '), allowed)
    t.is(PEERS.filter((peer) => access.mayFetchBlob(peer, 'job', 1)).join(' '), 'requester lead delegate')
  }
})

test('a lease saves checkpoints, deletes its data or defers Ray only if its job asks for that', (t) => {
  const { state } = running()
  const row = state.table.leases[`${JOB}/1`]!
  const off = { isElastic: false, forgets: false, hasSetup: false, isPerNode: false }
  const plain = {
    ...off,
    isReplacement: false,
    refusesAttach: false,
    defersRay: false,
    sync: undefined,
    storage: { head: alice }
  }
  for (const [needs, commit, expected] of [
    [{}, {}, {}],
    [{}, { minNodes: 1, perNode: true }, { isElastic: true, isPerNode: true }],
    [{ forget: true, features: [Feature.setup] }, {}, { forgets: true, hasSetup: true }],
    [{ rayOnDemand: true, nodes: 1, minNodes: 1 }, {}, { defersRay: true }],
    [{ rayOnDemand: true, nodes: 2, minNodes: 0 }, {}, { defersRay: true }],
    [{ rayOnDemand: true, nodes: 2, minNodes: 1, perNode: true }, {}, { defersRay: true }],
    // Members can join these two while they run.
    [{ rayOnDemand: true, nodes: 2, minNodes: 1, perNode: true, sync: 'local' }, {}, { sync: { mode: 'local' } }],
    [{ rayOnDemand: true, nodes: 2, minNodes: 1 }, {}, {}]
  ]) {
    const leases = { 'job/1': { ...row, needs: { ...row.needs, ...needs }, commit: { ...row.commit, ...commit } } }
    const peer = { provider: { ...state, table: { leases } } } as unknown as PeerState
    t.like(leaseInfo(peer, 'job/1', alice), { ...plain, ...expected })
    t.is(leaseInfo(peer, 'job/2', alice), undefined)
  }
})

test("a lease is a stranger's unless its requester is the owner, a friend or a member", (t) => {
  const { state } = running()
  const { requester } = state.table.leases[`${JOB}/1`]!
  const isStranger = (self: string, friends: string[], isPrivate: boolean): boolean | undefined => {
    const live = { settings: { allow: ['*'], friends }, isPrivate }
    return leaseInfo({ provider: { ...state, live } } as unknown as PeerState, `${JOB}/1`, self)?.isStranger
  }
  t.true(isStranger(alice, [], false))
  t.false(isStranger(requester, [], false))
  t.false(isStranger(alice, [requester], false))
  t.false(isStranger(alice, [], true))
})
