/** The project key of this user's deputy. It never expires, so its revocation is never forgotten either. */
import type { Sign } from '../../../protocol/messages/envelope.ts'
import type { PeerId } from '../../../protocol/messages/messages.ts'
import { END_OF_TIME } from '../../../protocol/network/members/records.ts'
import { type ProjectKey, writeProjectKey } from '../../core/config/project-key.ts'
import { readState, writeState } from '../../core/state/state-files.ts'
import { keyOfSeed } from '../../network/members/keys.ts'
import type { Tickets } from '../../network/members/tickets.ts'
import { createIdentity } from '../../network/p2p/identity.ts'
import { type Notice, Outbox } from '../peer-requests/outbox.ts'
import type { Machine } from '../people/people.ts'
import { signGrant } from './grant.ts'
import type { Revocation } from './request.ts'

const PROJECT_NAME = 'deputy'
/** About 30,000 years of one GPU. */
const UNLIMITED_MS = 1e15
/** A key's length is limited. The mandate has the addresses of the other machines. */
const MAX_BOOTSTRAP_NODES = 16

interface Saved {
  /** `tickets` has the key's ticket for each managed network. */
  key?: { seed: string; tickets: Record<string, string> } | undefined
  /** `told` lists the machines that have accepted the revocation. */
  revoked: Array<{ id: PeerId; told: PeerId[] }>
}

export interface DeputyKeyOptions {
  file: string
  self: PeerId
  network: string
  /** The private network's secret. */
  secret?: Uint8Array | undefined
  managed: Pick<Tickets, 'id' | 'issueTicket' | 'revokeTickets'>
  sign: Sign
  /** The machines that may run jobs for this user, and so for her deputy. */
  providers: () => PeerId[]
  /** @returns the reason for a refusal or failure */
  send: (peer: PeerId, revocation: Revocation) => Promise<string | undefined>
}

export class DeputyKey {
  /** The revocations that some machines have not accepted yet. */
  readonly outbox = new Outbox(() => this.#revocations())
  readonly #options: DeputyKeyOptions
  #saved: Saved

  constructor(options: DeputyKeyOptions) {
    this.#options = options
    this.#saved = readState<Saved>(options.file) ?? { revoked: [] }
  }

  /** Returns the key with these bootstrap nodes, and creates it if there is none. @throws MembersError */
  issue(bootstrap: readonly Machine[]): string {
    const { self, network, sign } = this.#options
    const key = this.#saved.key ?? this.#create()
    const terms = { name: PROJECT_NAME, unitMs: UNLIMITED_MS, endsAt: END_OF_TIME, isDeputy: true }
    const grant = { ...terms, id: idOf(key.seed), owner: self, network, machines: [] }
    return writeProjectKey({
      seed: key.seed,
      ...signGrant(grant, sign),
      network,
      machines: bootstrap.slice(0, MAX_BOOTSTRAP_NODES),
      secret: this.#networkAccess(key)
    })
  }

  /** @throws MembersError */
  async revoke(): Promise<void> {
    const { key, revoked } = this.#saved
    if (key === undefined) return
    const id = idOf(key.seed)
    if (Object.keys(key.tickets).length > 0) this.#options.managed.revokeTickets(id)
    this.#save({ revoked: [...revoked, { id, told: [] }] })
    await this.outbox.flush()
  }

  /** Also tells later friends and members, since they too would accept the key. */
  #revocations(): Notice[] {
    const { revoked } = this.#saved
    if (revoked.length === 0) return []
    const providers = [...new Set(this.#options.providers())]
    return revoked.flatMap(({ id, told }) =>
      providers
        .filter((peer) => !told.includes(peer))
        .map((peer) => ({ id: `${id} ${peer}`, send: async () => await this.#tell(peer, id) }))
    )
  }

  async #tell(peer: PeerId, id: PeerId): Promise<void> {
    const why = await this.#options.send(peer, { withdraw: id, endsAt: END_OF_TIME })
    // A machine that does not know this user may become her friend, so a refusal is not final either.
    if (why !== undefined) return
    const revoked = this.#saved.revoked.map((each) => (each.id === id ? { id, told: [...each.told, peer] } : each))
    this.#save({ ...this.#saved, revoked })
  }

  #create(): NonNullable<Saved['key']> {
    const key = { seed: Buffer.from(crypto.getRandomValues(new Uint8Array(32))).toString('base64url'), tickets: {} }
    this.#save({ ...this.#saved, key })
    return key
  }

  /** An upgraded network still has its secret, which is never handed out again. */
  #networkAccess({ seed, tickets }: NonNullable<Saved['key']>): ProjectKey['secret'] {
    const { secret, managed } = this.#options
    const { id } = managed
    if (id === undefined) return secret && Buffer.from(secret).toString('base64url')
    if (tickets[id] !== undefined) return { id, ticket: tickets[id] }
    const { peer: key } = keyOfSeed(Buffer.from(seed, 'base64url'))
    const signed = managed.issueTicket({ label: idOf(seed), key, role: 'runner', endsAt: END_OF_TIME })
    const ticket = Buffer.from(signed).toString('base64url')
    this.#save({ ...this.#saved, key: { seed, tickets: { ...tickets, [id]: ticket } } })
    return { id, ticket }
  }

  #save(saved: Saved): void {
    writeState(this.#options.file, saved)
    this.#saved = saved
  }
}

function idOf(seed: string): PeerId {
  return createIdentity(Buffer.from(seed, 'base64url')).peer
}
