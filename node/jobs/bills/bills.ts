/** Creates and checks billing statements, and records which receipts are paid. It moves no money. */
import type * as z from 'zod'
import { errorsWith } from '../../../protocol/errors.ts'
import type { PeerId } from '../../../protocol/messages/messages.ts'
import { monthOf } from '../../../protocol/payment/money.ts'
import { type Section, SYNCED } from '../../core/store/database.ts'
import { Queue } from '../../core/queues.ts'
import type { ReceiptQuery, ReceiptView } from '../job.ts'
import { PeopleError, PeopleErrorCode } from '../people/errors.ts'
import type { Party } from '../people/parties.ts'
import type { PeopleNode } from '../people/people-node.ts'
import { contentProblems, differences, type Records } from './check.ts'
import { type Earnings, type EarningsSources, earningsOf } from './earnings.ts'
import type { StatementCheckResultSchema, StatementMarkResultSchema, StatementsSchema } from './schema.ts'
import {
  isForStatement,
  monthOfReceipt,
  type OwnReceipt,
  otherSide,
  type Statement,
  statementOf,
  totalsOf
} from './statement.ts'

export type StatementCheckResult = z.infer<typeof StatementCheckResultSchema>
export type StatementMarkResult = z.infer<typeof StatementMarkResultSchema>
export type Statements = z.infer<typeof StatementsSchema>

class StatementError extends errorsWith('StatementError', 'ERR_STATEMENT') {}

export interface BillsOptions extends EarningsSources, Pick<Records, 'verify'> {
  /** Maps a receipt's ID to the ID of the statement that paid it. */
  paid: Section
  receipts: (query: ReceiptQuery) => AsyncIterable<ReceiptView>
  people: Pick<PeopleNode, 'contacts' | 'parties'>
  now: () => number
}

export class Bills {
  readonly #options: BillsOptions
  readonly #markQueue = new Queue()

  constructor(options: BillsOptions) {
    this.#options = options
  }

  /**
   * Creates the billing statement for one counterparty and month.
   * @param who a user's name, for all of their machines, or a peer ID or its suffix, for one machine
   * @throws PeopleError with the code `unknown`, or `own` if `who` is this node
   */
  async statement(who: string, month: string = monthOf(this.#options.now())): Promise<Statement> {
    const { self, people } = this.#options
    if (who === self) throw new PeopleError(PeopleErrorCode.own, 'that is this node; name the other side')
    const billed = await Array.fromAsync(this.#receiptsOfMonth(month), ({ peer }) => peer)
    const party = people.parties.find(who, billed)
    return statementOf({ month, issuer: self, ...party }, await this.#receiptsWith(party.peers, month))
  }

  /** One statement for each counterparty with a receipt in this month, sorted by name. */
  async statements(month: string = monthOf(this.#options.now())): Promise<Statements> {
    const { self, people } = this.#options
    const { parties } = people
    const byParty = new Map<string, { party: Party; own: OwnReceipt[] }>()
    for await (const { peer, receipt } of this.#receiptsOfMonth(month)) {
      const party = parties.of(peer)
      const entry = byParty.get(party.name) ?? { party, own: [] }
      entry.own.push(receipt)
      byParty.set(party.name, entry)
    }
    const statements = [...byParty.values()].map(({ party, own }) =>
      statementOf({ month, issuer: self, ...party }, own)
    )
    return { month, statements: statements.sort((a, b) => a.name.localeCompare(b.name)) }
  }

  async check(statement: Statement): Promise<StatementCheckResult> {
    const records = await this.#recordsFor(statement)
    const faults = await contentProblems(statement, records)
    const summary = this.#summary(statement)
    if (faults.length > 0) return { ...summary, totals: [], valid: false, problems: faults, warnings: [] }
    const { problems, warnings } = differences(statement, records)
    for (const id of new Set(await this.#payingStatementIds(statement)))
      if (id !== undefined) problems.push(id === statement.id ? 'it is already marked as paid' : overlapText(id))
    return { ...summary, valid: problems.length === 0, problems, warnings }
  }

  /** Marks all of the statement's billed receipts as paid or unpaid, atomically. Idempotent. @throws StatementError */
  async mark(statement: Statement, isPaid: boolean): Promise<StatementMarkResult> {
    const [fault] = await contentProblems(statement, await this.#recordsFor(statement))
    if (fault !== undefined) throw new StatementError(`the statement was not marked: ${fault}`)
    return await this.#markQueue.run(async () => {
      const statementIds = await this.#payingStatementIds(statement)
      const other = statementIds.find((id) => id !== undefined && id !== statement.id)
      if (other !== undefined) throw new StatementError(`the statement was not marked: ${overlapText(other)}`)
      const changed = statement.receipts.filter((_, index) => (statementIds[index] === undefined) === isPaid)
      const value = Buffer.from(statement.id)
      await this.#options.paid.batch(
        changed.map(({ id: key }) => (isPaid ? { type: 'put', key, value } : { type: 'del', key })),
        SYNCED
      )
      return { ...this.#summary(statement), changed: changed.length }
    })
  }

  async earnings(): Promise<Earnings> {
    return await earningsOf(this.#receiptsSince(0), this.#options, this.#options.people.parties)
  }

  #summary({ issuer, peers, receipts }: Statement): Pick<StatementCheckResult, 'name' | 'totals'> {
    const { self, people } = this.#options
    const { parties } = people
    // The name in the statement file is not signed, so use this node's own names for the peers.
    const names = new Set((issuer === self ? peers : [issuer]).map((peer) => parties.of(peer).name))
    return {
      name: [...names].join(', '),
      totals: totalsOf(receipts, (provider) => (provider === issuer) === (issuer === self))
    }
  }

  async #recordsFor({ issuer, peers, month }: Statement): Promise<Records> {
    const { self, people, verify } = this.#options
    const localReceipts = await this.#receiptsWith(issuer === self ? peers : [issuer], month)
    return {
      self,
      verify,
      mine: people.contacts.mine,
      own: new Map(localReceipts.map((receipt) => [receipt.id, receipt]))
    }
  }

  async #receiptsWith(peers: readonly PeerId[], month: string): Promise<OwnReceipt[]> {
    const matches: OwnReceipt[] = []
    for await (const { peer, receipt } of this.#receiptsOfMonth(month)) if (peers.includes(peer)) matches.push(receipt)
    return matches
  }

  /** The month's receipts that belong on statements, each with its counterparty. */
  async *#receiptsOfMonth(month: string): AsyncGenerator<{ peer: PeerId; receipt: OwnReceipt }> {
    for await (const receipt of this.#receiptsSince(Math.max(0, Date.parse(month)))) {
      if (monthOfReceipt(receipt) !== month) return
      const peer = otherSide(receipt, this.#options.self)
      if (isForStatement(receipt) && peer !== undefined) yield { peer, receipt }
    }
  }

  async *#receiptsSince(sinceAt: number): AsyncGenerator<OwnReceipt> {
    const { receipts, paid } = this.#options
    for await (const receipt of receipts({ sinceAt, oldestFirst: true }))
      yield { ...receipt, paidWith: isForStatement(receipt) ? textOf(await paid.get(receipt.id)) : undefined }
  }

  async #payingStatementIds({ receipts }: Statement): Promise<Array<string | undefined>> {
    return (await this.#options.paid.getMany(receipts.map(({ id }) => id))).map(textOf)
  }
}

function textOf(value: Uint8Array | undefined): string | undefined {
  return value && Buffer.from(value).toString()
}

function overlapText(id: string): string {
  return `it bills receipts that were paid with statement ${id}; mark that one as paid on both sides, then write a new one`
}
