/** The join tokens that this node has created, and the machines that are present for each. */
import { randomBytes } from 'node:crypto'
import { isDeepStrictEqual } from 'node:util'
import type { PeerId } from '../../../protocol/messages/messages.ts'
import type { PoolView } from '../../../protocol/pool/types.ts'
import { PeopleError, PeopleErrorCode } from '../people/errors.ts'
import { KEY_BYTES } from '../people/friend-text.ts'
import { readLists, saveLists } from '../people/lists-file.ts'
import type { Machine } from '../people/people.ts'
import { digestOf, idOf } from './token.ts'

/** The file is read and written as a whole. */
const MAX_TOKENS = 1000

export interface TokenMachine extends Machine {
  name: string
  /** Present if the machine is a pool. */
  pool?: PoolView
  /** The pool that started it. */
  poolOf?: PeerId
}

export interface TokenView {
  id: string
  /** Whether its machines count for `--only mine`. */
  mine: boolean
  createdAt: number
  /** No new machine can join after this. Those that have joined stay, so the token is kept until it is revoked. */
  expiresAt: number
  machines: TokenMachine[]
}

interface StoredToken extends TokenView {
  /** SHA-256 of the key: who reads the file cannot use it. */
  digest: string
}

export class OwnTokens {
  readonly #file: string
  readonly #onChange: () => void
  #tokens: StoredToken[]

  /** @throws PeopleError damaged */
  constructor(file: string, onChange: () => void) {
    this.#file = file
    this.#onChange = onChange
    this.#tokens = readLists<{ tokens: StoredToken[] }>(file, { tokens: [] }).tokens
  }

  get view(): TokenView[] {
    return this.#tokens.map(({ digest: _, ...token }) => token)
  }

  get machines(): Array<TokenMachine & { token: string; mine: boolean }> {
    return this.#tokens.flatMap(({ id, mine, machines }) => machines.map((one) => ({ ...one, token: id, mine })))
  }

  find(id: string): StoredToken | undefined {
    return this.#tokens.find((token) => token.id === id)
  }

  /** @returns the key @throws PeopleError tooMany */
  add(terms: Omit<TokenView, 'id' | 'machines'>): string {
    if (this.#tokens.length >= MAX_TOKENS)
      throw new PeopleError(
        PeopleErrorCode.tooMany,
        `this node has ${MAX_TOKENS} join tokens; revoke one first: swarm token revoke ID`
      )
    const key = randomBytes(KEY_BYTES).toString('base64url')
    this.#save([...this.#tokens, { id: idOf(key), ...terms, machines: [], digest: digestOf(key) }])
    return key
  }

  /** @throws PeopleError unknown */
  remove(id: string): TokenView {
    const token = this.view.find((each) => each.id === id)
    if (token === undefined)
      throw new PeopleError(PeopleErrorCode.unknown, 'there is no join token with this ID; see `swarm token list`')
    this.#save(this.#tokens.filter((each) => each.id !== id))
    return token
  }

  /** A machine belongs to one token: the one that it has shown last. */
  enter(id: string, machine: TokenMachine): void {
    const known = this.find(id)?.machines.find(({ peer }) => peer === machine.peer)
    // A pool's state changes too often to be written each time.
    if (known?.pool !== undefined && machine.pool !== undefined) known.pool = machine.pool
    if (isDeepStrictEqual(known, machine)) return
    const tokens = this.#without([machine.peer])
    this.#save(tokens.map((token) => (token.id === id ? { ...token, machines: [...token.machines, machine] } : token)))
  }

  drop(peers: readonly PeerId[]): void {
    if (this.machines.some(({ peer }) => peers.includes(peer))) this.#save(this.#without(peers))
  }

  #without(peers: readonly PeerId[]): StoredToken[] {
    const stays = ({ peer }: Machine): boolean => !peers.includes(peer)
    return this.#tokens.map((token) => ({ ...token, machines: token.machines.filter(stays) }))
  }

  #save(tokens: StoredToken[]): void {
    saveLists(this.#file, { tokens })
    this.#tokens = tokens
    this.#onChange()
  }
}
