/** Validates a billing statement. Anybody can edit the file, so only the signed receipts in it are trusted. */
import { setImmediate as yieldToEventLoop } from 'node:timers/promises'
import { isDeepStrictEqual } from 'node:util'
import type { PeerId } from '../../../protocol/messages/messages.ts'
import { formatAmount } from '../../core/text/money.ts'
import type { ReceiptVerdict } from '../job.ts'
import {
  isForStatement,
  lineOf,
  statementSectionOf,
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
  /** This node's receipts with the counterparty for the statement's month, by ID. */
  own: ReadonlyMap<string, OwnReceipt>
  verify: (bytes: Uint8Array) => ReceiptVerdict
}

/** Returns the problems in the statement file itself. */
export async function contentProblems(statement: Statement, records: Records): Promise<string[]> {
  const { issuer, peers, receipts } = statement
  if (![issuer, ...peers].includes(records.self)) return ['it is neither from this node nor for it']
  const problems: string[] = []
  const seen = new Set<string>()
  for (const line of receipts) {
    const problem = seen.has(line.id) ? 'is listed twice' : lineProblem(line, statement, records)
    if (problem !== undefined) problems.push(`${describeLine(line)} ${problem}`)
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
  const localReceipt = own.get(line.id)
  // A receipt that this node has accepted stays valid, even if the provider's clock jumped during the lease.
  if (localReceipt?.signed === 'both' && isDeepStrictEqual(lineOf(localReceipt), line)) return undefined
  const { valid, problems, receipt } = verify(new Uint8Array(Buffer.from(line.envelope, 'base64')))
  if (!valid || receipt === undefined) return `is not valid: ${problems.join('; ')}`
  if (!isDeepStrictEqual(lineOf(receipt), line)) return 'differs from what was signed'
  if (receipt.signed !== 'both') return 'is not countersigned'
  if (!isForStatement(receipt)) return 'is in credits or test tokens, or was paid through a channel'
  if (!peers.includes(otherSide(receipt, issuer) ?? issuer) || peers.includes(issuer)) return 'is between other nodes'
  return monthOfReceipt(receipt) === month ? undefined : 'is of another month'
}

/**
 * Compares the statement with this node's records. A difference that could cost the node's owner money is a problem;
 * others are warnings.
 */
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
        `${describeLine(line)} has this node's signature but is not in its records, as after a restore: make sure that it is still unpaid`
      )
  }
  // The issuer could have invented a machine, and countersigned with that machine's key.
  for (const peer of machines) {
    if (mine.includes(peer))
      warnings.push(`only signatures were checked for your machine ${peer}: check the file there too`)
    else problems.push(`it has receipts of another machine; if that is yours, run \`swarm own add ${peer}\``)
  }
  const billed = new Set(receipts.map(({ id }) => id))
  for (const receipt of own.values()) {
    if (billed.has(receipt.id) || statementSectionOf(receipt) !== 'receipts') continue
    const missing = `${describeLine(lineOf(receipt))} is unpaid by this node's records, but is not billed`
    if (receipt.provider === self) problems.push(`${missing}: it is owed to you`)
    else warnings.push(`${missing}: you still owe it`)
  }
  return { problems, warnings }
}

function describeLine({ job, amountMicro, currency }: StatementLine): string {
  return `the receipt for ${job} (${formatAmount(amountMicro, currency || undefined)})`
}
