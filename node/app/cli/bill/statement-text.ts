/** Prints billing statements as text or CSV. Amounts named `...Micro` are in millionths of the currency. */
import { csvLine } from '../../../core/text/csv.ts'
import { PEER_ID } from '../../../core/text/peer-id.ts'
import { decimalOf, formatAmount, formatTotal } from '../../../core/text/money.ts'
import type { Statement, StatementLine } from '../../../jobs/bills/statement.ts'
import { balanceText } from '../../format/earnings.ts'
import { printTable } from '../../format/table.ts'
import { plain } from '../../format/text.ts'
import { count, duration, shortPeer } from '../../format/units.ts'
import type { Sink } from '../../terminal/output.ts'

const CSV_FIELDS = [
  'id',
  'job',
  'provider',
  'requester',
  'unitMs',
  'currency',
  'priceMicroPerGpuHour',
  'amountMicro'
] as const

const CSV_HEADER = ['status', 'endedAt', ...CSV_FIELDS, 'dueMicro', 'dispute']

export function printStatement(out: Sink, statement: Statement): void {
  const { id, month, issuer, totals, receipts, paid, disputed, unsigned } = statement
  const name = counterpartyName(statement)
  const printLines = (title: string, lines: StatementLine[]): void => {
    if (lines.length === 0) return
    out.line(title)
    printTable(out, lines, [
      { head: 'ENDED (UTC)', cell: ({ endedAt }) => new Date(endedAt).toISOString().slice(0, 16).replace('T', ' ') },
      { head: 'JOB', leaveOut: 2, cell: ({ job }) => job },
      { head: 'USED BY', cell: ({ provider }) => (provider === issuer ? name : 'you') },
      { head: 'UNIT TIME', right: true, cell: ({ unitMs }) => duration(unitMs) },
      { head: 'PER HOUR', right: true, leaveOut: 1, cell: (line) => decimalOf(line.priceMicroPerGpuHour) },
      { head: 'AMOUNT', right: true, cell: ({ amountMicro, currency }) => plain(formatAmount(amountMicro, currency)) },
      { head: lines === disputed ? 'REASON' : '', wraps: true, cell: ({ dispute }) => plain(dispute) }
    ])
    out.line('')
  }
  printLines(`Statement ${id} for ${name}, ${month}`, receipts)
  printLines('Disputed, not billed', disputed)
  printLines('Signed only by the provider, not billed', unsigned)
  if (paid.length > 0) out.line(`already paid: ${count(paid.length, 'receipt')}`)
  for (const { providedMicro, usedMicro, currency } of totals)
    out.line(`provided ${formatTotal(providedMicro, currency)}, used ${formatTotal(usedMicro, currency)}`)
  out.line(receipts.length === 0 ? `nothing to bill for ${name} in ${month}` : balanceText(name, totals))
}

/** Prints a one-line balance for each statement. */
export function printBalances(out: Sink, month: string, statements: readonly Statement[]): void {
  if (statements.length === 0) return out.line(`nothing to bill in ${month}`)
  out.line(`Statements for ${month}`)
  for (const statement of statements) {
    const { receipts, totals, paid, disputed, unsigned } = statement
    const name = counterpartyName(statement)
    const unbilledNotes = Object.entries({ 'already paid': paid, disputed, 'not countersigned': unsigned })
      .filter(([, lines]) => lines.length > 0)
      .map(([what, lines]) => `; ${lines.length} ${what}`)
    const balance = receipts.length === 0 ? `nothing to bill for ${name}` : balanceText(name, totals)
    out.line(`  ${balance}  (${count(receipts.length, 'receipt')} billed${unbilledNotes.join('')})`)
  }
}

function counterpartyName({ name }: Statement): string {
  return plain(PEER_ID.test(name) ? shortPeer(name) : name)
}

/** For each currency, the column `dueMicro` adds up to what the issuer is owed. */
export function printStatementCsv(out: Sink, statement: Statement): void {
  for (const row of [CSV_HEADER, ...csvRows(statement)]) out.line(csvLine(row))
}

/** Prints the columns of `printStatementCsv`, plus the counterparty's name and the statement ID. */
export function printStatementsCsv(out: Sink, statements: readonly Statement[]): void {
  out.line(csvLine([...CSV_HEADER, 'name', 'statement']))
  for (const statement of statements)
    for (const row of csvRows(statement)) out.line(csvLine([...row, statement.name, statement.id]))
}

function csvRows({ issuer, receipts, paid, disputed, unsigned }: Statement): Array<Array<string | number>> {
  return Object.entries({ billed: receipts, paid, disputed, unsigned }).flatMap(([status, lines]) =>
    lines.map((line) => {
      const dueMicro = lines === receipts ? line.amountMicro * (line.provider === issuer ? 1 : -1) : 0
      const fields = CSV_FIELDS.map((field) => line[field])
      return [status, new Date(line.endedAt).toISOString(), ...fields, dueMicro, line.dispute]
    })
  )
}
