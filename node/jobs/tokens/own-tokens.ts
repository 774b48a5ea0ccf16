/**
 * Stores the join tokens that this node has created, the machines that joined with each, and the machines whose token
 * was revoked.
 */
import type * as z from 'zod'
import { hash } from 'node:crypto'
import { isDeepStrictEqual } from 'node:util'
import type { PeerId } from '../../../protocol/messages/messages.ts'
import { PeopleError, PeopleErrorCode } from '../people/errors.ts'
import type { Machine } from '../people/people.ts'
import { idOf } from './token.ts'
import type { TokenMachineSchema, TokenSchema } from './schema.ts'
import { writeState, readState } from '../../core/state/state-files.ts'

/** Limited because the entire file is rewritten on each change. */
const MAX_TOKENS = 1000
/**
 * Each container joins with a new identity, so the lists of absent and revoked machines keep only the latest entries.
 */
const MAX_REMEMBERED = 10_000

export type TokenMachine = z.infer<typeof TokenMachineSchema>

export type TokenView = z.infer<typeof TokenSchema>

interface StoredToken extends TokenView {
  /** The SHA-256 of the key, so that reading the file does not reveal the key. */
  digest: string
  /** Machines that have joined and left. Revoking the token covers them too. */
  absent?: PeerId[]
}

/** The time for which a machine belonged to a token. */
interface Stay {
  peer: PeerId
  joinedAt: number
  leftAt?: number
}

interface Stored {
  tokens: StoredToken[]
  revoked?: PeerId[]
  stays?: Stay[]
}

export class OwnTokens {
  readonly #file: string
  readonly #onChange: () => void
  readonly #now: () => number
  #tokens: StoredToken[]
  #revoked: PeerId[]
  #stays: Stay[]

  /** @throws PeopleError damaged */
  constructor(file: string, onChange: () => void, now: () => number) {
    this.#file = file
    this.#onChange = onChange
    this.#now = now
    const { tokens, revoked = [], stays = [] } = readState<Stored>(file, 'tokens.json') ?? { tokens: [] }
    this.#tokens = tokens
    this.#revoked = revoked
    this.#stays = stays
  }

  get view(): TokenView[] {
    return this.#tokens.map(({ digest: _, absent: __, ...token }) => token)
  }

  /** Machines that get none of this node's jobs, until the owner admits them again. */
  get revoked(): readonly PeerId[] {
    return this.#revoked
  }

  /** The machines of all tokens. `mine` is whether a machine counts as the owner's own, as for `--only mine`. */
  get machines(): Array<TokenMachine & { token: string; mine: boolean }> {
    return this.#tokens.flatMap(({ id, mine, machines }) => machines.map((one) => ({ ...one, token: id, mine })))
  }

  /** How many machines were there in this period and are gone, by themselves or through a revocation. */
  departedIn({ fromAt, toAt }: { fromAt: number; toAt: number }): number {
    return this.#stays.filter(({ joinedAt, leftAt }) => leftAt !== undefined && leftAt > fromAt && joinedAt < toAt)
      .length
  }

  get hasHadMachines(): boolean {
    return this.machines.length + this.#stays.length > 0
  }

  find(id: string): StoredToken | undefined {
    return this.#tokens.find((token) => token.id === id)
  }

  /** @throws PeopleError tooMany */
  add(key: string, terms: Omit<TokenView, 'id' | 'machines'>): void {
    if (this.#tokens.length >= MAX_TOKENS)
      throw new PeopleError(
        PeopleErrorCode.tooMany,
        `this node has ${MAX_TOKENS} join tokens; revoke one first: swarm token revoke ID`
      )
    this.#save([...this.#tokens, { id: idOf(key), ...terms, machines: [], digest: hash('sha256', key) }])
  }

  /** @throws PeopleError unknown */
  revoke(id: string): TokenView {
    const token = this.view.find((each) => each.id === id)
    if (token === undefined)
      throw new PeopleError(PeopleErrorCode.unknown, 'there is no join token with this ID; see `swarm token list`')
    const peers = [...this.#revoked, ...(this.find(id)?.absent ?? []), ...token.machines.map(({ peer }) => peer)]
    const others = this.#tokens.filter((each) => each.id !== id)
    this.#save(others, peers.slice(-MAX_REMEMBERED))
    return token
  }

  readmit(peer: PeerId): void {
    const revoked = this.#revoked.filter((each) => each !== peer)
    if (revoked.length < this.#revoked.length) this.#save(this.#tokens, revoked)
  }

  /** Adds or updates a token's machine. A machine belongs only to the token that it presented last. */
  addMachine(id: string, machine: TokenMachine): void {
    const existing = this.find(id)?.machines.find(({ peer }) => peer === machine.peer)
    // A pool's state changes too often to save each time, so update it in memory only.
    if (existing?.pool !== undefined && machine.pool !== undefined) existing.pool = machine.pool
    if (isDeepStrictEqual(existing, machine)) return
    const isOther = (peer: PeerId): boolean => peer !== machine.peer
    const tokens = this.#tokens.map(({ machines, absent = [], ...token }) => ({
      ...token,
      machines: [...machines.filter(({ peer }) => isOther(peer)), ...(token.id === id ? [machine] : [])],
      absent: absent.filter(isOther)
    }))
    this.#save(tokens, this.#revoked.filter(isOther))
  }

  /** Marks these machines as absent. */
  drop(peers: readonly PeerId[]): void {
    const isDropped = ({ peer }: Machine): boolean => peers.includes(peer)
    if (!this.machines.some(isDropped)) return
    this.#save(
      this.#tokens.map(({ machines, absent = [], ...token }) => ({
        ...token,
        machines: machines.filter((machine) => !isDropped(machine)),
        absent: [...absent, ...machines.filter(isDropped).map(({ peer }) => peer)].slice(-MAX_REMEMBERED)
      }))
    )
  }

  /** A machine that returns brings its history back, so its stay goes on. */
  #staysWith(tokens: readonly StoredToken[]): Stay[] {
    const nowAt = this.#now()
    const present = new Set(tokens.flatMap(({ machines }) => machines.map(({ peer }) => peer)))
    const joinedAt = new Map(this.#stays.map((stay) => [stay.peer, stay.joinedAt]))
    const ended = this.#stays.filter(({ peer }) => !present.has(peer)).map((stay) => ({ leftAt: nowAt, ...stay }))
    const open = [...present].map((peer) => ({ peer, joinedAt: joinedAt.get(peer) ?? nowAt }))
    return [...ended.slice(-MAX_REMEMBERED), ...open]
  }

  #save(tokens: StoredToken[], revoked: PeerId[] = this.#revoked): void {
    const stays = this.#staysWith(tokens)
    writeState(this.#file, { tokens, revoked, stays } satisfies Stored)
    this.#stays = stays
    this.#tokens = tokens
    this.#revoked = revoked
    this.#onChange()
  }
}
