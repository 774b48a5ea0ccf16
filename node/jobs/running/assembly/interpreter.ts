/** Creates the interpreter, which connects the protocol's state machine to the other parts of the node. */
import { hash } from 'node:crypto'
import { jobIdOf } from '../../../../protocol/job-id.ts'
import { LOOKUP_TIMEOUT_MS, MAX_PEERS_WITHOUT_ADVERT } from '../../../network/interpreter/outbox.ts'
import { PriceInquiries } from '../../prices/inquiries.ts'
import { isDeadlineForOthers } from '../../../../protocol/patience.ts'
import type { Message, PeerId, Signed } from '../../../../protocol/messages/messages.ts'
import { type PeerRecord, type PeerState, withoutVolatile } from '../../../../protocol/peer.ts'
import type { PoolAction } from '../../../../protocol/pool/types.ts'
import { isOfSharedAttempt } from '../../../../protocol/shared-attempt.ts'
import { PeerClocks } from '../../../network/clocks.ts'
import { Interpreter } from '../../../network/interpreter/interpreter.ts'
import type { MemberNames } from '../../people/member-names.ts'
import type { DeputyPass } from '../../projects/deputy-pass.ts'
import type { PeopleNode } from '../../people/people-node.ts'
import type { Hosting } from '../host/hosting.ts'
import type { Connection } from './connection.ts'
import type { Exchange } from './exchange.ts'
import type { Foundation, InterpreterLink } from './foundation.ts'
import type { Records } from './records.ts'
import { LateMessages } from '../late-messages.ts'
import { Waiters } from '../waiters.ts'
import { assertNever, type TransferEffect } from '../../../network/interpreter/world.ts'
import type { Wallet } from '../../wallet/wallet.ts'
import { SHOWN_ID_CHARS } from '../../../core/text/peer-id.ts'

/**
 * @param state the state recovered from the journal
 * @param failure aborting it has the effect of a failed write to the journal
 */
export function runProtocol(
  parts: Foundation &
    Connection &
    Records &
    Exchange & {
      hosting: Hosting
      people: PeopleNode
      members: MemberNames
      /** False for a message that its signer's role in a managed network does not allow. */
      mayReceive: (message: Signed<Message>) => boolean
      deputyPass: DeputyPass | undefined
      wallet: Wallet
      pool: (action: PoolAction) => void
    },
  state: PeerState,
  link: InterpreterLink,
  failure: AbortSignal | undefined,
  cleanup: AsyncDisposableStack
) {
  const { config, clock, sign, verify, store, events, metrics, p2p, twins } = parts
  const { stateMachine, history, receipts, hosting } = parts
  /** Callers that wait for a state of a job. */
  const waiters = new Waiters(link.stateOf)
  /** Rejects on a fatal error, for example if the journal cannot be written. */
  const failed = Promise.withResolvers<never>()
  failed.promise.catch(() => {})
  const fail = (error: unknown): void => failed.reject(error as Error)
  failure?.addEventListener('abort', () => fail(failure.reason), { once: true })
  const lateMessages = new LateMessages({
    stateOf: link.stateOf,
    history,
    receipts,
    verify,
    network: config.network,
    send: (to, body) => interpreter.send(to, body),
    pass: (message) => interpreter.deliver(message)
  })
  const priceInquiries = new PriceInquiries({
    jobIdOf: (trace) => jobIdOf((data) => hash('sha256', data, 'buffer'), p2p.self, trace),
    send: (to, offer) => interpreter.send(to, offer),
    async lookup(needs, limit) {
      const { candidates } = await p2p.lookup(needs, limit, AbortSignal.timeout(LOOKUP_TIMEOUT_MS))
      return candidates.map(({ peer }) => peer)
    },
    nearby: () => [
      p2p.self,
      ...parts.people.connected.map(({ peer }) => peer),
      ...connectedPeers(parts, link.stateOf()).slice(0, MAX_PEERS_WITHOUT_ADVERT)
    ]
  })
  /** Compares this machine's clock with those of peers. */
  const clocks = new PeerClocks(clock)
  // `take` sees each incoming message first, and returns true if it has consumed it. `twins` detects other machines
  // that use this node's key, and `passedBy` counts the jobs missed because of this provider's price.
  const interpreter: Interpreter<PeerState, PeerRecord> = new Interpreter({
    stateMachine,
    state,
    clock,
    clocks,
    events,
    metrics,
    sign,
    verify,
    onOthersAnswer: (from) => twins.recordUnsolicitedReply(from),
    journal: parts.trail.guard(store.journal, link.stateOf),
    network: parts.deputyPass?.precede(p2p) ?? p2p,
    work: { handle: (effect) => hosting.work.handle(effect) },
    transfer: { handle: (effect) => dispatchTransferEffect(effect, parts) },
    pool: parts.pool,
    wallet: (effect) => parts.wallet.handle(effect),
    networkName: config.network,
    take: (message) => {
      if (!parts.mayReceive(message)) return true
      parts.members.observe(message)
      parts.passedBy.observe(message, link.stateOf().provider.live.settings)
      return priceInquiries.take(message) || lateMessages.take(message)
    },
    nameOf: (peer) => nameOf(parts, peer),
    isDeadlineForOthers,
    isTimeless: isOfSharedAttempt,
    friends: () => parts.people.connected,
    connected: () => connectedPeers(parts, link.stateOf()),
    onWritten: (count) => {
      metrics.records.inc(count)
      store.onRecordsWritten(count, () => withoutVolatile(interpreter.state), fail)
    },
    onState: () => waiters.check(),
    onFatal: fail
  })
  cleanup.defer(() => interpreter.stop())
  return { interpreter, waiters, clocks, priceInquiries, failed: failed.promise }
}

export type RunningProtocol = ReturnType<typeof runProtocol>

function nameOf({ members, people }: { members: MemberNames; people: PeopleNode }, peer: PeerId): string {
  const assigned = people.friendWith(peer).friend ?? people.contacts.members?.[peer]
  return members.all.get(peer) || (assigned ?? peer.slice(-SHOWN_ID_CHARS))
}

/**
 * Connected peers that are not banned. Those with earlier jobs in common, as recorded in the reputation ledger
 * (`standing`), come first, because they are the likeliest to be providers.
 */
function connectedPeers({ p2p, people }: Pick<Connection, 'p2p'> & { people: PeopleNode }, state: PeerState): PeerId[] {
  const { banned } = people.contacts
  const isNew = (peer: PeerId): number => Number(state.standing.accounts[peer] === undefined)
  const peers = p2p.peers().flatMap(({ peer, connected }) => (connected && !banned.includes(peer) ? peer : []))
  return peers.toSorted((a, b) => isNew(a) - isNew(b))
}

/** Dispatches transfer effects: a provider stores results, and a requester downloads them. */
function dispatchTransferEffect(effect: TransferEffect, { resultHolder, collector, saved }: Exchange): void {
  switch (effect.type) {
    case 'keepOutputs':
      return resultHolder.keep(effect)
    case 'dropOutputs':
      // After a failure, it expires.
      saved.forgetDefault(effect.job).catch(() => {})
      return void resultHolder.drop(effect.job, effect.attempt)
    case 'followLogs':
      return void collector.follow(effect)
    case 'fetchResult':
      return collector.fetch(effect)
    default:
      return assertNever(effect)
  }
}
