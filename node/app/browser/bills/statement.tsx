/** One statement with its receipts, and the buttons that settle it. */
import type { JSX } from 'preact'
import { useEffect, useRef, useState } from 'preact/hooks'
import { formatAmount, formatTotal } from '../../../core/text/money.ts'
import { PEER_ID } from '../../../core/text/peer-id.ts'
import type { Checked } from '../../../jobs/bills/bills.ts'
import type { Statement, StatementLine, Total } from '../../../jobs/bills/statement.ts'
import { balanceText, statementFileName } from '../../format/earnings.ts'
import { capitalised } from '../../format/text.ts'
import { count, duration, shortPeer } from '../../format/units.ts'
import { ask } from '../api.tsx'
import { Ask, Button } from '../parts/controls.tsx'
import { Card, Table, Theirs } from '../parts/layout.tsx'

/** A service can leave thousands of receipts in a month. The file has all. */
const SHOWN_LINES = 100
/** The browser needs the address until its download has begun. */
const DOWNLOAD_MS = 60_000

export interface Opened {
  statement: Statement
  /** What this node calls the other side. A file's own name and totals are not signed. */
  name: string
  totals: Total[]
  /** Present if the statement came from a file. */
  checked?: Checked
}

export function partyName(name: string): string {
  return PEER_ID.test(name) ? shortPeer(name) : name
}

export function StatementCard(props: { opened: Opened; self: string; onClose: () => void }): JSX.Element {
  const { statement, totals, checked } = props.opened
  const { id, month, receipts, paid, disputed, unsigned } = statement
  const name = partyName(props.opened.name)
  const [isPaid, setPaid] = useState(false)
  const frame = useRef<HTMLDivElement>(null)
  useEffect(() => frame.current?.focus(), [])
  const mark = async (wanted: boolean): Promise<void> => {
    await ask('POST', 'statement/mark', { statement, paid: wanted })
    setPaid(wanted)
  }
  const actions = (
    <>
      {checked === undefined && <Button onClick={() => download(statement)}>Download</Button>}
      {isPaid && <Button onClick={async () => await mark(false)}>Mark as unpaid</Button>}
      {!isPaid && checked?.valid !== false && receipts.length > 0 && (
        <Ask button="Mark as paid" look="main" title="Has this been paid?" onConfirm={async () => await mark(true)}>
          <p>
            <Theirs>{balanceText(name, totals)}</Theirs> for {count(receipts.length, 'receipt')}. Marking them moves no
            money, and the other side marks them too.
          </p>
          {checked === undefined && (
            <p class="muted">If an earlier statement was paid, check its file instead: this one may bill more.</p>
          )}
        </Ask>
      )}
      <Button onClick={props.onClose}>Close</Button>
    </>
  )
  const lines = { name, self: props.self }
  return (
    <div class="statement" ref={frame} tabIndex={-1}>
      <Card title={`Statement for ${month}`} about={<Theirs>{id}</Theirs>} action={actions}>
        {checked?.problems.map((problem) => (
          <p class="notice bad" role="alert">
            Do not pay this statement: {problem}.
          </p>
        ))}
        {checked?.warnings.map((warning) => (
          <p class="notice warn">{capitalised(warning)}.</p>
        ))}
        {checked?.valid !== false && (
          <>
            <p aria-live="polite">
              <span class={`state ${isPaid ? 'good' : 'warn'}`}>{isPaid ? 'paid' : 'unpaid'}</span>{' '}
              <strong>
                <Theirs>{isPaid ? `Settled with ${name}` : balanceText(name, totals)}</Theirs>
              </strong>
            </p>
            <p class="muted">
              {totals.map(totalText).join(' ')} {checked !== undefined && 'Its signatures are valid. '}
              {!isPaid && 'Swarm moves no money: pay as you have agreed, then mark it as paid. '}
              {paid.length > 0 && `Already paid: ${count(paid.length, 'receipt')}.`}
            </p>
            <Lines title="Billed receipts" of={receipts} {...lines} />
            {/* Of a file, only the billed receipts are verified. */}
            {checked === undefined && <Lines title="Disputed, not billed" of={disputed} {...lines} />}
            {checked === undefined && (
              <Lines title="Signed only by the provider, not billed" of={unsigned} {...lines} />
            )}
          </>
        )}
      </Card>
    </div>
  )
}

function totalText({ providedMicro, usedMicro, currency }: Total): string {
  return `You provided ${formatTotal(providedMicro, currency)} and used ${formatTotal(usedMicro, currency)}.`
}

function Lines(props: { title: string; of: StatementLine[]; name: string; self: string }): JSX.Element | null {
  const { title, of, name, self } = props
  if (of.length === 0) return null
  const hasReasons = of.some(({ dispute }) => dispute !== '')
  return (
    <>
      <h3>{title}</h3>
      <Table
        label={title}
        heads={['Ended (UTC)', 'Job', 'Used by', 'Time', 'Per hour', 'Amount', ...(hasReasons ? ['Reason'] : [])]}
        rows={of
          .slice(0, SHOWN_LINES)
          .map((line) => [
            new Date(line.endedAt).toISOString().slice(0, 16).replace('T', ' '),
            line.job,
            line.provider === self ? <Theirs>{name}</Theirs> : 'you',
            duration(line.unitMs),
            formatAmount(line.priceMicroPerGpuHour, line.currency),
            formatAmount(line.amountMicro, line.currency),
            ...(hasReasons ? [<Theirs>{line.dispute}</Theirs>] : [])
          ])}
      />
      {of.length > SHOWN_LINES && <p class="muted">The file has {of.length - SHOWN_LINES} more.</p>}
    </>
  )
}

function download(statement: Statement): void {
  const link = document.createElement('a')
  link.href = URL.createObjectURL(new Blob([`${JSON.stringify(statement, null, 2)}\n`], { type: 'application/json' }))
  link.download = statementFileName(statement)
  link.click()
  setTimeout(() => URL.revokeObjectURL(link.href), DOWNLOAD_MS)
}
