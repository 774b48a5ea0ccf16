/**
 * Authorizes use of the tunnel relay. Only a job's members (its gang) may use it. They are listed in the Commit, the
 * requester's signed message that confirms their leases.
 */
import { hash } from 'node:crypto'
import { bodyDigest, openEnvelope, type Verify } from '../../../protocol/messages/envelope.ts'
import type { Commit, PeerId, Signed } from '../../../protocol/messages/messages.ts'
import { RecentMap } from '../../core/recent-map.ts'
import { createLimiter } from '../p2p/limiter.ts'

/** Half of the node's signature verification budget for job messages. */
const CHECKS_PER_SECOND = 200
/** Verified Commits are cached, so that each is checked once instead of once per pair. */
const MAX_CACHED_COMMITS = 64
/** A Commit does not expire here, because its term can be raised. Any comparison with NaN is false. */
const ANY_TIME = Number.NaN

/** The membership from a verified Commit. */
export interface Gang {
  digest: string
  requester: PeerId
  members: ReadonlySet<PeerId>
}

/** A rejected relay request. Its message is sent to the member and shown to the user. */
export class Refusal extends Error {}

/** A cache of verified Commits. */
export class Gangs {
  readonly #network: string
  readonly #verify: Verify
  readonly #gangs = new RecentMap<string, Gang>(MAX_CACHED_COMMITS)
  readonly #limiter = createLimiter({ verificationsPerSecond: CHECKS_PER_SECOND })

  constructor(network: string, verify: Verify) {
    this.#network = network
    this.#verify = verify
  }

  /** Verifies a Commit, or returns the cached result. Throws `Refusal`. */
  verifyCommit(envelope: Uint8Array, from: PeerId): Gang {
    const key = hash('sha256', envelope)
    const gang = this.#gangs.get(key) ?? this.#check(envelope, from)
    this.#gangs.set(key, gang)
    return gang
  }

  #check(envelope: Uint8Array, from: PeerId): Gang {
    if (!this.#limiter.admit(from, envelope.length)) throw new Refusal('too many requests, try again later')
    const opened = openEnvelope(envelope, { network: this.#network, wallMs: ANY_TIME, verify: this.#verify })
    const commit = opened.ok && opened.message.body.type === 'commit' ? (opened.message as Signed<Commit>) : undefined
    const isValid = commit !== undefined && isGranted(commit)
    this.#limiter.checked(from, isValid ? 'accept' : 'reject', envelope.length)
    if (!isValid) throw new Refusal('it cannot verify that this job exists')
    const digest = bodyDigest(
      commit,
      (data) => hash('sha256', data, 'buffer'),
      () => new Uint8Array()
    )
    return {
      digest: Buffer.from(digest).toString('hex'),
      requester: commit.from,
      members: new Set(commit.body.members.map(({ peer }) => peer))
    }
  }
}

/**
 * Whether every listed member signed a lease grant for this attempt, so that a requester cannot list arbitrary peers.
 */
function isGranted({ from, body: { members, job, attempt } }: Signed<Commit>): boolean {
  return members.every(
    ({ peer, grant }) =>
      grant.from === peer && grant.body.requester === from && grant.body.job === job && grant.body.attempt === attempt
  )
}
