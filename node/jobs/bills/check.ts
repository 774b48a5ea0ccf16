/** Checks a statement. Anybody can edit its file, so only the signed receipts in it count. */
import { setImmediate as yieldToEventLoop } from 'node:timers/promises'
import { isDeepStrictEqual } from 'node:util'
import type { PeerId } from '../../../protocol/messages/messages.ts'
import { formatAmount } from '../../core/text/money.ts'
import type { ReceiptVerdict } from '../job.ts'
import {
  isForStatement,
  lineOf,
  listOf,
  monthOfReceipt,
  type OwnReceipt,
  otherSide,
  type Statement,
  type StatementLine,
  statementId,
  totalsOf
} from './statement.ts'

export interface Records {
  self: PeerId
  /** The owner's machines. */
  mine: readonly PeerId[]
  /** This node's receipts of the statement's month with the other side, by id. */
  own: ReadonlyMap<string, OwnReceipt>
  verify: (bytes: Uint8Array) => ReceiptVerdict
}

/** What is wrong with the file itself. */
export async function contentProblems(statement: Statement, records: Records): Promise<string[]> {
  const { issuer, peers, receipts } = statement
  if (![issuer, ...peers].includes(records.self)) return ['it is neither from this node nor for it']
  const problems: string[] = []
  const seen = new Set<string>()
  for (const line of receipts) {
    const problem = seen.has(line.id) ? 'is listed twice' : lineProblem(line, statement, records)
    if (problem !== undefined) problems.push(`${named(line)} ${problem}`)
    seen.add(line.id)
    await yieldToEventLoop()
  }
  const totals = totalsOf(receipts, (provider) => provider === issuer)
  if (!isDeepStrictEqual(totals, statement.totals)) problems.push('its totals are not the sums of its receipts')
  if (statementId(receipts) !== statement.id) problems.push('receipts were added or removed after it was written')
  return problems
}

function lineProblem(
  line: StatementLine,
  { issuer, peers, month }: Statement,
  { own, verify }: Records
): string | undefined {
  const known = own.get(line.id)
  // What this node has accepted stays valid, even if the provider's clock jumped during the lease.
  if (known?.signed === 'both' && isDeepStrictEqual(lineOf(known), line)) return undefined
  const { valid, problems, receipt } = verify(new Uint8Array(Buffer.from(line.envelope, 'base64')))
  if (!valid || receipt === undefined) return `is not valid: ${problems.join('; ')}`
  if (!isDeepStrictEqual(lineOf(receipt), line)) return 'differs from what was signed'
  if (receipt.signed !== 'both') return 'is not countersigned'
  if (!isForStatement(receipt)) return 'is in credits or test tokens, or was paid through a channel'
  if (!peers.includes(otherSide(receipt, issuer) ?? issuer) || peers.includes(issuer)) return 'is between other nodes'
  return monthOfReceipt(receipt) === month ? undefined : 'is of another month'
}

/** How the statement differs from this node's records. A problem is a difference that could cost its owner money. */
export function differences(
  { issuer, receipts }: Statement,
  { self, mine, own }: Records
): { problems: string[]; warnings: string[] } {
  const problems: string[] = []
  const warnings: string[] = []
  const machines = new Set<PeerId>()
  for (const line of receipts) {
    if (otherSide(line, self) === undefined) machines.add(otherSide(line, issuer) ?? '')
    else if (!own.has(line.id))
      problems.push(
        `${named(line)} has this node's signature but is not in its records, as after a restore: make sure that it is still unpaid`
      )
  }
  // The issuer could have made up a machine, and countersigned with its key.
  for (const peer of machines) {
    if (mine.includes(peer))
      warnings.push(`only signatures were checked for your machine ${peer}: check the file there too`)
    else problems.push(`it has receipts of another machine; if that is yours, run \`swarm own add ${peer}\``)
  }
  const billed = new Set(receipts.map(({ id }) => id))
  for (const receipt of own.values()) {
    if (billed.has(receipt.id) || listOf(receipt) !== 'receipts') continue
    const missing = `${named(lineOf(receipt))} is unpaid by this node's records, but is not billed`
    if (receipt.provider === self) problems.push(`${missing}: it is owed to you`)
    else warnings.push(`${missing}: you still owe it`)
  }
  return { problems, warnings }
}

function named({ job, amountMicro, currency }: StatementLine): string {
  return `the receipt for ${job} (${formatAmount(amountMicro, currency || undefined)})`
}
