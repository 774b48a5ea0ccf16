/** Your machines, your friends' and those of your private network. Those that need attention come first. */
import type { JSX } from 'preact'
import { useState } from 'preact/hooks'
import type { MachineView } from '../../../jobs/machine-schema.ts'
import * as text from '../../format/machines.ts'
import { count } from '../../format/units.ts'
import { useLive } from '../api.tsx'
import { Field } from '../parts/controls.tsx'
import { Card, Empty, Failed, Table, Theirs } from '../parts/layout.tsx'
import { MachinePage, MachineState } from './machine.tsx'

const EVERY_MS = 5000
/** Shorter lists need no search. */
const SEARCH_FROM = 10

export function Machines({ rest: peer }: { rest: string }): JSX.Element {
  const { data, failure } = useLive<{ machines: MachineView[] }>('machines', EVERY_MS)
  const machines = data?.machines ?? []
  const chosen = machines.find((machine) => machine.peer === peer)
  if (chosen !== undefined) return <MachinePage machine={chosen} failure={failure} />
  const troubled = machines.filter(text.needsAttention).length
  return (
    <>
      <section class="hero">
        <div>
          <h1>Machines</h1>
          <p>
            {data === undefined ? 'Asking the machines…' : `${text.machinesLine(machines)}.`}
            {troubled > 0 && ` ${count(troubled, 'needs', 'need')} attention.`}
          </p>
        </div>
      </section>
      <Failed failure={failure} />
      {data !== undefined && <MachineTable machines={machines} />}
    </>
  )
}

function MachineTable({ machines }: { machines: readonly MachineView[] }): JSX.Element {
  const [search, setSearch] = useState('')
  const nowAt = Date.now()
  const shown = machines
    .filter((machine) => searchedText(machine).includes(search.trim().toLowerCase()))
    .toSorted((a, b) => rank(a) - rank(b))
  return (
    <Card title="Yours, your friends' and your network's">
      {(machines.length >= SEARCH_FROM || search !== '') && <Field label="Search" onInput={setSearch} />}
      <Table
        label="Machines"
        heads={['Machine', 'Owner', 'State', 'Warnings', 'Last contact', 'Version', 'GPUs', 'In use', 'Your price/h']}
        rows={shown.map((machine) => [
          <a href={`#/machines/${machine.peer}`}>
            <Theirs>{text.machineName(machine)}</Theirs>
          </a>,
          <Theirs>{text.ownerText(machine)}</Theirs>,
          <MachineState machine={machine} />,
          machine.warnings.length === 0
            ? '–'
            : text.warningTexts(machine).map((warning) => <div class="unbroken">{warning}</div>),
          <span class="unbroken">{text.contactText(machine, nowAt)}</span>,
          <Theirs>{text.peerText(machine.version) || '–'}</Theirs>,
          <Theirs>{text.unitsText(machine) || '–'}</Theirs>,
          <span class="unbroken">{text.useText(machine) || '–'}</span>,
          text.yourPriceText(machine) || '–'
        ])}
      />
      {shown.length === 0 && search !== '' && <Empty>No machine matches.</Empty>}
      {machines.length < 2 && <Empty>No other machines yet. Invite a friend on the home page.</Empty>}
    </Card>
  )
}

/** Many offline machines must not bury one that is online and has a problem. */
function rank(machine: MachineView): number {
  if (!machine.isOnline) return 1
  return text.needsAttention(machine) ? 0 : 2
}

function searchedText(machine: MachineView): string {
  const parts = [text.machineName, text.ownerText, text.stateText, text.unitsText].map((part) => part(machine))
  return [...parts, ...text.warningTexts(machine), machine.version].join(' ').toLowerCase()
}
