/** Who owes what by statement. */
import type { JSX } from 'preact'
import { useState } from 'preact/hooks'
import type { Checked, Statements as OfMonth } from '../../../jobs/bills/bills.ts'
import type { Earnings } from '../../../jobs/bills/earnings.ts'
import type { Statement } from '../../../jobs/bills/statement.ts'
import { balanceText } from '../../format/earnings.ts'
import { ask, Failure } from '../api.tsx'
import { Button, useWork } from '../parts/controls.tsx'
import { Card, Empty, Failed, OnlyHere, Theirs } from '../parts/layout.tsx'
import { type Opened, partyName, StatementCard } from './statement.tsx'

export function Statements({ earnings, self }: { earnings: Earnings; self: string }): JSX.Element | null {
  // It is read once, so that only the receipts on the screen are marked as paid.
  const [opened, setOpened] = useState<Opened>()
  const { failure, run } = useWork()
  const { months, unpaid } = earnings
  if (unpaid.length === 0 && months.every(({ money }) => money.length === 0)) return null
  const openFile = (input: HTMLInputElement): void => {
    const [file] = input.files ?? []
    input.value = ''
    if (file === undefined) return
    setOpened(undefined)
    run(async () => setOpened(await checkedFile(file)))
  }
  return (
    <>
      <Card
        title="Statements"
        about="You pay each other directly, and then both mark the statement as paid."
        action={
          <OnlyHere>
            <label class="button">
              Check a statement file
              <input type="file" class="unseen" accept=".json" onChange={(event) => openFile(event.currentTarget)} />
            </label>
          </OnlyHere>
        }
      >
        <Failed failure={failure} />
        {unpaid.length === 0 && <Empty>Nothing is unpaid.</Empty>}
        <ul class="rows">
          {unpaid.map(({ month, name, totals }) => (
            <li key={`${month} ${name}`}>
              <span class="muted">{month}</span> <Theirs>{balanceText(partyName(name), totals)}</Theirs>
              <OnlyHere>
                <div class="actions">
                  <Button
                    of={`the statement of ${month} for ${partyName(name)}`}
                    onClick={async () => setOpened(await written(month, name))}
                  >
                    Read
                  </Button>
                </div>
              </OnlyHere>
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

async function written(month: string, name: string): Promise<Opened> {
  const { statements } = await ask<OfMonth>('GET', `statements?month=${month}`)
  const statement = statements.find((each) => each.name === name)
  if (statement !== undefined) return { statement, name, totals: statement.totals }
  throw new Failure(404, { message: `${month} has no receipts under this name any more`, hint: 'reload the page' })
}

async function checkedFile(file: File): Promise<Opened> {
  try {
    const statement = JSON.parse(await file.text()) as Statement
    const checked = await ask<Checked>('POST', 'statement/check', statement)
    return { statement, name: checked.name, totals: checked.totals, checked }
  } catch (error) {
    if (error instanceof Failure && error.status !== 400) throw error
    throw new Failure(400, {
      message: `${file.name} is not a statement`,
      hint: 'choose the JSON file that was downloaded from a dashboard, or written by swarm bill'
    })
  }
}
