/** A statement to read, and as CSV. */
import { csvLine } from '../../../core/text/csv.ts'
import { decimalOf, formatAmount } from '../../../core/text/money.ts'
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

export function printStatement(out: Sink, statement: Statement): void {
  const { id, month, issuer, totals, receipts, paid, disputed, unsigned } = statement
  const name = plain(shortPeer(statement.name))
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
    out.line(`provided ${formatAmount(providedMicro, currency)}, used ${formatAmount(usedMicro, currency)}`)
  out.line(receipts.length === 0 ? `nothing to bill for ${name} in ${month}` : balanceText(name, totals))
}

/** For each currency, the column `dueMicro` adds up to what the issuer is owed. */
export function printStatementCsv(out: Sink, { issuer, receipts, paid, disputed, unsigned }: Statement): void {
  out.line(csvLine(['status', 'endedAt', ...CSV_FIELDS, 'dueMicro', 'dispute']))
  for (const [status, lines] of Object.entries({ billed: receipts, paid, disputed, unsigned }))
    for (const line of lines) {
      const dueMicro = lines === receipts ? line.amountMicro * (line.provider === issuer ? 1 : -1) : 0
      const fields = CSV_FIELDS.map((field) => line[field])
      out.line(csvLine([status, new Date(line.endedAt).toISOString(), ...fields, dueMicro, line.dispute]))
    }
}
