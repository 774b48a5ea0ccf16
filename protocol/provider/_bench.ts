/**
 * Drives one provider in a test: passes inputs to its machine, and compares the fold of the journal with the state
 * after each.
 */
import assert from 'node:assert/strict'
import type { Effect } from '../effects.ts'
import type { Input, Report } from '../inputs.ts'
import type { ProviderSettings } from '../provider-settings.ts'
import type { Award, Commit, LeaseGrant, Message, MessageType, PeerId, Signed, Terms } from '../messages/messages.ts'
import { createRng, type Rng } from '../rng.ts'
import { emptyLedger, type Ledger } from '../reputation/ledger.ts'
import { differenceInChangedEntries } from '../simulate/equal.ts'
import { alice, awardOf, commitOf, hash, JOB, REQUESTER, SETTINGS, signedBy, TERMS, WALL_START } from './_fixtures.ts'
import { createProvider, type ProviderRecord, type ProviderState } from './provider.ts'
import type { ProviderTable } from './state.ts'
import { channelKey, type VoucherSigner } from '../payment/channel.ts'

/** Compares only what a transition changed. The rest was compared before, and long tests have hundreds of leases. */
function assertEqualChanges(was: ProviderTable, is: ProviderTable, other: ProviderTable): void {
  const rest = (table: ProviderTable): Record<string, unknown> => ({ ...table, leases: undefined })
  assert.equal(differenceInChangedEntries(rest(was), rest(is), rest(other)), undefined)
  assert.equal(differenceInChangedEntries(was.leases, is.leases, other.leases), undefined)
}

export const VOUCHERS: VoucherSigner = {
  sign: (channel, totalMicro) => ({ totalMicro, signature: `${channelKey(channel)} ${totalMicro}` }),
  verify: (channel, { totalMicro, signature }) => signature === `${channelKey(channel)} ${totalMicro}`
}

/** A provider with its clock, its timers and the records that it made. */
export class Bench {
  readonly self: PeerId
  readonly stateMachine: ReturnType<typeof createProvider>
  state: ProviderState
  mono = 1000
  /** How far somebody has set the wall clock. */
  clockMs = 0
  /** The effects of the last transition. */
  effects: Effect[] = []
  records: ProviderRecord[] = []
  readonly journal: ProviderRecord[] = []
  /** The job that methods without a job are about. */
  job = JOB
  readonly timers = new Map<string, number>()
  reputation: Ledger = emptyLedger()
  /** The fold of the journal, extended with each new record. */
  #folded: ProviderState
  #rng: Rng

  constructor(self: PeerId = alice, offered: ProviderSettings | 'nothing' = SETTINGS, seed = 1) {
    this.self = self
    this.#rng = createRng(seed)
    const commitDigest = (commit: Signed<Commit>): string =>
      Buffer.from(hash(Buffer.from(JSON.stringify(commit.body)))).toString('hex')
    this.stateMachine = createProvider({ self, hash, commitDigest, vouchers: VOUCHERS })
    this.state = this.stateMachine.initial()
    this.#folded = this.stateMachine.initial()
    if (offered !== 'nothing') this.feed({ type: 'command', command: { type: 'setProvider', settings: offered } })
  }

  get wall(): number {
    return WALL_START + this.mono + this.clockMs
  }

  /**
   * Runs one transition. Checks that deciding changed nothing, applies the records, and compares the fold with the
   * state.
   */
  feed(input: Input): this {
    const before = this.state
    const folded = this.#folded
    const at = { monoMs: this.mono, wallMs: this.wall, rng: this.#rng }
    const { records, effects } = this.stateMachine.decide(before, input, at, this.reputation)
    assert.equal(this.state, before)
    this.records = records
    this.effects = effects
    for (const record of records) {
      this.state = this.stateMachine.apply(this.state, record)
      if (record.volatile !== true) this.#write(structuredClone(record))
    }
    for (const effect of effects) {
      if (effect.type === 'setTimer') this.timers.set(effect.key, this.mono + effect.afterMs)
      if (effect.type === 'clearTimer') this.timers.delete(effect.key)
    }
    assertEqualChanges(before.table, this.state.table, this.#folded.table)
    assertEqualChanges(folded.table, this.#folded.table, this.state.table)
    return this
  }

  #write(record: ProviderRecord): void {
    this.journal.push(record)
    this.#folded = this.stateMachine.apply(this.#folded, record)
  }

  /** The state after a restart: the fold of the durable records. */
  replayed(): ProviderState {
    return this.journal.reduce((state, record) => this.stateMachine.apply(state, record), this.stateMachine.initial())
  }

  /** Crashes and starts again. The volatile state, the timers and the monotonic clock are lost. */
  restart(downMs = 5000): this {
    this.state = this.replayed()
    this.#folded = this.state
    this.timers.clear()
    this.mono += downMs
    return this.feed({ type: 'restarted' })
  }

  hear(from: PeerId, body: Message, via: 'gossip' | 'direct' = 'direct', origin = ''): this {
    return this.feed({ type: 'message', message: signedBy(from, body), via, origin })
  }

  report(report: Report): this {
    return this.feed({ type: 'report', report })
  }

  /** Moves the clock and fires timers in order. `effects` and `records` are then those of all these transitions. */
  wait(ms: number): this {
    const end = this.mono + ms
    const effects: Effect[] = []
    const records: ProviderRecord[] = []
    for (let due = this.#due(end); due !== undefined; due = this.#due(end)) {
      const [key, at] = due
      this.timers.delete(key)
      this.mono = Math.max(this.mono, at)
      this.feed({ type: 'timer', key })
      effects.push(...this.effects)
      records.push(...this.records)
    }
    this.mono = end
    this.effects = effects
    this.records = records
    return this
  }

  #due(end: number): [string, number] | undefined {
    return [...this.timers].filter(([, at]) => at <= end).sort((a, b) => a[1] - b[1])[0]
  }

  /** Messages of this type that the last transition sent. */
  sent<T extends MessageType>(type: T): Array<{ to: PeerId; body: Extract<Message, { type: T }> }> {
    return this.effects.flatMap((effect) =>
      effect.type === 'send' && effect.body.type === type
        ? [{ to: effect.to, body: effect.body as Extract<Message, { type: T }> }]
        : []
    )
  }

  did<T extends Effect['type']>(type: T): Array<Extract<Effect, { type: T }>> {
    return this.effects.filter((effect): effect is Extract<Effect, { type: T }> => effect.type === type)
  }

  events(): string[] {
    return this.did('emit').map(({ event }) => event.event)
  }

  row(attempt = 1, ofJob = this.job): ProviderState['table']['leases'][string] | undefined {
    return this.state.table.leases[`${ofJob}/${attempt}`]
  }

  gang(attempt = 1): ProviderState['table']['gangs'][string] | undefined {
    return this.state.table.gangs[`${this.job}/${attempt}`]
  }

  /** Sends an Award and returns the grant. */
  granted(fields: Partial<Award> = {}, from: PeerId = REQUESTER): Signed<LeaseGrant> {
    const [grant] = this.hear(from, awardOf(fields)).sent('leaseGrant')
    assert.ok(grant, `${this.self} granted`)
    return signedBy(this.self, grant.body)
  }

  /** The key and epoch of an attempt, as reports contain them. */
  about(attempt = 1): { lease: string; epoch: number } {
    return { lease: `${this.job}/${attempt}`, epoch: this.row(attempt)?.epoch ?? 0 }
  }

  prepared(attempt = 1): this {
    const publicKey = hash(new TextEncoder().encode(this.self))
    return this.report({
      type: 'prepared',
      ...this.about(attempt),
      publicKey,
      endpoints: [{ address: '10.0.0.1', port: 51_820 }]
    })
  }

  stopped(attempt = 1, output = false): this {
    const blob = output ? { sha256: 'cd'.repeat(32), sizeBytes: 10 } : undefined
    return this.report({
      type: 'stopped',
      ...this.about(attempt),
      output: blob,
      log: output ? { sha256: 'ef'.repeat(32), sizeBytes: 5 } : undefined
    })
  }
}

/** A provider that runs a job on one member, from Award to Started. */
export function running(terms: Partial<Terms> = {}, bench: Bench = new Bench()): Bench {
  const grant = bench.granted()
  bench.prepared().hear(REQUESTER, commitOf([grant], { terms: { ...TERMS, ...terms } }))
  return bench.report({ type: 'workReady', ...bench.about() })
}
