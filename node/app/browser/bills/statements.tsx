/** The unpaid monthly billing statements, and who owes how much on each. */
import type { JSX } from 'preact'
import { useState } from 'preact/hooks'
import type { StatementCheckResult, Statements as OfMonth } from '../../../jobs/bills/bills.ts'
import type { Earnings } from '../../../jobs/bills/earnings.ts'
import type { Statement } from '../../../jobs/bills/statement.ts'
import { balanceText } from '../../format/earnings.ts'
import { apiRequest, Failure } from '../api.tsx'
import { Button, useAsyncAction } from '../parts/controls.tsx'
import { Card, Empty, ErrorNotice, LocalOnly, UntrustedText } from '../parts/layout.tsx'
import { type OpenedStatement, partyName, StatementCard } from './statement.tsx'

export function Statements({ earnings, self }: { earnings: Earnings; self: string }): JSX.Element | null {
  // The statement is fetched once, not polled, so that only the receipts on screen are marked as paid.
  const [opened, setOpened] = useState<OpenedStatement>()
  const { failure, run } = useAsyncAction()
  const { months, unpaid } = earnings
  if (unpaid.length === 0 && months.every(({ money }) => money.length === 0)) return null
  const openFile = (input: HTMLInputElement): void => {
    const [file] = input.files ?? []
    input.value = ''
    if (file === undefined) return
    setOpened(undefined)
    run(async () => setOpened(await verifyStatementFile(file)))
  }
  return (
    <>
      <Card
        title="Statements"
        about="You pay each other directly, and then both mark the statement as paid."
        action={
          <LocalOnly>
            <label class="button">
              Check a statement file
              <input type="file" class="unseen" accept=".json" onChange={(event) => openFile(event.currentTarget)} />
            </label>
          </LocalOnly>
        }
      >
        <ErrorNotice failure={failure} />
        {unpaid.length === 0 && <Empty>Nothing is unpaid.</Empty>}
        <ul class="rows">
          {unpaid.map(({ month, name, totals }) => (
            <li key={`${month} ${name}`}>
              <span class="muted">{month}</span> <UntrustedText>{balanceText(partyName(name), totals)}</UntrustedText>
              <LocalOnly>
                <div class="actions">
                  <Button
                    of={`the statement of ${month} for ${partyName(name)}`}
                    onClick={async () => setOpened(await fetchStatement(month, name))}
                  >
                    Read
                  </Button>
                </div>
              </LocalOnly>
            </li>
          ))}
        </ul>
      </Card>
      {opened !== undefined && (
        <StatementCard key={opened} opened={opened} self={self} onClose={() => setOpened(undefined)} />
      )}
    </>
  )
}

async function fetchStatement(month: string, name: string): Promise<OpenedStatement> {
  const { statements } = await apiRequest<OfMonth>('GET', `statements?month=${month}`)
  const statement = statements.find((each) => each.name === name)
  if (statement !== undefined) return { statement, name, totals: statement.totals }
  throw new Failure(404, { message: `${month} has no receipts under this name any more`, hint: 'reload the page' })
}

async function verifyStatementFile(file: File): Promise<OpenedStatement> {
  try {
    const statement = JSON.parse(await file.text()) as Statement
    const checked = await apiRequest<StatementCheckResult>('POST', 'statement/check', statement)
    return { statement, name: checked.name, totals: checked.totals, checked }
  } catch (error) {
    if (error instanceof Failure && error.status !== 400) throw error
    throw new Failure(400, {
      message: `${file.name} is not a statement`,
      hint: 'choose the JSON file that was downloaded from a dashboard, or written by swarm bill'
    })
  }
}
