/** Checks who may use a relay: the members of a job, as its Commit names them. */
import { createHash } from 'node:crypto'
import { bodyDigest, openEnvelope, type Verify } from '../../../protocol/messages/envelope.ts'
import { MAX_SKEW_MS } from '../../../protocol/limits.ts'
import type { Commit, PeerId, Signed } from '../../../protocol/messages/messages.ts'
import { RecentMap } from '../../core/recent-map.ts'
import { createLimiter } from '../p2p/limiter.ts'

/** Signature checks per second: half of what a node spends on messages of jobs. */
const CHECKS_PER_SECOND = 200
/** Most Commits that are remembered, so that each is checked once and not for each pair. */
const MAX_KNOWN_COMMITS = 64
/** Switches the check of an envelope's lifetime off, because any comparison with NaN is false. */
const ANY_TIME = Number.NaN

/** What a Commit says, once it was checked. */
export interface Gang {
  digest: string
  requester: PeerId
  members: ReadonlySet<PeerId>
  /** On the monotonic clock, so that a wall clock that jumps ends no tunnel. */
  endsAtMonoMs: number
}

/** Why a member gets no relay. The message is for people at the member. */
export class Refusal extends Error {}

/** The Commits that members have shown. */
export class Gangs {
  readonly #network: string
  readonly #verify: Verify
  readonly #gangs = new RecentMap<string, Gang>(MAX_KNOWN_COMMITS)
  readonly #limiter = createLimiter({ verificationsPerSecond: CHECKS_PER_SECOND })

  constructor(network: string, verify: Verify) {
    this.#network = network
    this.#verify = verify
  }

  /** Checks a Commit, or finds it among those that were checked. Throws a `Refusal`. */
  of(envelope: Uint8Array, from: PeerId): Gang {
    const key = createHash('sha256').update(envelope).digest('hex')
    const gang = this.#gangs.get(key) ?? this.#check(envelope, from)
    if (gang.endsAtMonoMs < performance.now()) throw new Refusal('the job is over')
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
    const { termMs, phaseTimeoutMs } = commit.body.terms
    return {
      digest: Buffer.from(bodyDigest(commit, sha256, () => new Uint8Array())).toString('hex'),
      requester: commit.from,
      members: new Set(commit.body.members.map(({ peer }) => peer)),
      endsAtMonoMs: performance.now() + commit.issuedAt - Date.now() + phaseTimeoutMs + termMs + MAX_SKEW_MS
    }
  }
}

/** Whether all members have granted a lease for this job. A requester cannot name others. */
function isGranted({ from, body: { members, job, attempt } }: Signed<Commit>): boolean {
  return members.every(
    ({ peer, grant }) =>
      grant.from === peer && grant.body.requester === from && grant.body.job === job && grant.body.attempt === attempt
  )
}

function sha256(data: Uint8Array): Uint8Array {
  return createHash('sha256').update(data).digest()
}
