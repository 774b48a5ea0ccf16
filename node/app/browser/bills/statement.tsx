/** One monthly billing statement with its receipts, and the buttons that settle it. */
import type { JSX } from 'preact'
import { useEffect, useRef, useState } from 'preact/hooks'
import { formatAmount, formatTotal } from '../../../core/text/money.ts'
import { PEER_ID } from '../../../core/text/peer-id.ts'
import type { StatementCheckResult } from '../../../jobs/bills/bills.ts'
import type { Statement, StatementLine, Total } from '../../../jobs/bills/statement.ts'
import { balanceText, statementFileName } from '../../format/earnings.ts'
import { capitalised } from '../../format/text.ts'
import { count, duration, shortPeer } from '../../format/units.ts'
import { apiRequest } from '../api.tsx'
import { DialogButton, Button } from '../parts/controls.tsx'
import { Card, Table, UntrustedText } from '../parts/layout.tsx'

/** A service can produce thousands of receipts in a month. The downloaded file includes them all. */
const MAX_SHOWN_RECEIPTS = 100
/** The object URL must stay valid until the download has started. */
const REVOKE_URL_AFTER_MS = 60_000

export interface OpenedStatement {
  statement: Statement
  /**
   * This node's name for the other party. The name and totals inside a statement file are not signed, so they are not
   * used.
   */
  name: string
  totals: Total[]
  /** The verification result. Present only if the statement was loaded from a file. */
  checked?: StatementCheckResult
}

export function partyName(name: string): string {
  return PEER_ID.test(name) ? shortPeer(name) : name
}

export function StatementCard(props: { opened: OpenedStatement; self: string; onClose: () => void }): JSX.Element {
  const { statement, totals, checked } = props.opened
  const { id, month, receipts, paid, disputed, unsigned } = statement
  const name = partyName(props.opened.name)
  const [isPaid, setPaid] = useState(false)
  const containerRef = useRef<HTMLDivElement>(null)
  useEffect(() => containerRef.current?.focus(), [])
  const markPaid = async (shouldBePaid: boolean): Promise<void> => {
    await apiRequest('POST', 'statement/mark', { statement, paid: shouldBePaid })
    setPaid(shouldBePaid)
  }
  const actions = (
    <>
      {checked === undefined && <Button onClick={() => download(statement)}>Download</Button>}
      {isPaid && <Button onClick={async () => await markPaid(false)}>Mark as unpaid</Button>}
      {!isPaid && checked?.valid !== false && receipts.length > 0 && (
        <DialogButton
          button="Mark as paid"
          look="main"
          title="Has this been paid?"
          onConfirm={async () => await markPaid(true)}
        >
          <p>
            <UntrustedText>{balanceText(name, totals)}</UntrustedText> for {count(receipts.length, 'receipt')}. Marking
            them moves no money, and the other side marks them too.
          </p>
          {checked === undefined && (
            <p class="muted">If an earlier statement was paid, check its file instead: this one may bill more.</p>
          )}
        </DialogButton>
      )}
      <Button onClick={props.onClose}>Close</Button>
    </>
  )
  const parties = { name, self: props.self }
  return (
    <div class="statement" ref={containerRef} tabIndex={-1}>
      <Card title={`Statement for ${month}`} about={<UntrustedText>{id}</UntrustedText>} action={actions}>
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
                <UntrustedText>{isPaid ? `Settled with ${name}` : balanceText(name, totals)}</UntrustedText>
              </strong>
            </p>
            <p class="muted">
              {totals.map(totalText).join(' ')} {checked !== undefined && 'Its signatures are valid. '}
              {!isPaid && 'Swarm moves no money: pay as you have agreed, then mark it as paid. '}
              {paid.length > 0 && `Already paid: ${count(paid.length, 'receipt')}.`}
            </p>
            <ReceiptTable title="Billed receipts" of={receipts} {...parties} />
            {/* In a statement file, only the billed receipts are verified. */}
            {checked === undefined && <ReceiptTable title="Disputed, not billed" of={disputed} {...parties} />}
            {checked === undefined && (
              <ReceiptTable title="Signed only by the provider, not billed" of={unsigned} {...parties} />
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

/** A table of the receipts in `of`. `name` is the other party's name, and `self` is this node's peer ID. */
function ReceiptTable(props: { title: string; of: StatementLine[]; name: string; self: string }): JSX.Element | null {
  const { title, of, name, self } = props
  if (of.length === 0) return null
  const hasReasons = of.some(({ dispute }) => dispute !== '')
  return (
    <>
      <h3>{title}</h3>
      <Table
        label={title}
        heads={['Ended (UTC)', 'Job', 'Used by', 'Time', 'Per hour', 'Amount', ...(hasReasons ? ['Reason'] : [])]}
        rows={of.slice(0, MAX_SHOWN_RECEIPTS)}
        keyOf={({ job, provider, endedAt }) => `${job}/${provider}/${endedAt}`}
        cells={(line) => [
          new Date(line.endedAt).toISOString().slice(0, 16).replace('T', ' '),
          line.job,
          line.provider === self ? <UntrustedText>{name}</UntrustedText> : 'you',
          duration(line.unitMs),
          formatAmount(line.priceMicroPerGpuHour, line.currency),
          formatAmount(line.amountMicro, line.currency),
          ...(hasReasons ? [<UntrustedText>{line.dispute}</UntrustedText>] : [])
        ]}
      />
      {of.length > MAX_SHOWN_RECEIPTS && <p class="muted">The file has {of.length - MAX_SHOWN_RECEIPTS} more.</p>}
    </>
  )
}

function download(statement: Statement): void {
  const link = document.createElement('a')
  link.href = URL.createObjectURL(new Blob([`${JSON.stringify(statement, null, 2)}\n`], { type: 'application/json' }))
  link.download = statementFileName(statement)
  link.click()
  setTimeout(() => URL.revokeObjectURL(link.href), REVOKE_URL_AFTER_MS)
}
