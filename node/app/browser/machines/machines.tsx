/**
 * Lists the user's own machines, their friends' and those in their private network. Machines that need attention come
 * first.
 */
import type { JSX } from 'preact'
import { useState } from 'preact/hooks'
import type { MachineView } from '../../../jobs/machine-schema.ts'
import type { NodeStatus } from '../../../jobs/node.ts'
import * as text from '../../format/machines.ts'
import { count } from '../../format/units.ts'
import { useLive } from '../api.tsx'
import { Field } from '../parts/controls.tsx'
import { Card, Empty, ErrorNotice, Table, UntrustedText } from '../parts/layout.tsx'
import { MachinePage, MachineState } from './machine.tsx'

const POLL_INTERVAL_MS = 5000
/** Shorter lists have no search box. */
const MIN_MACHINES_FOR_SEARCH = 10

/** The `rest` prop is the route after `#/machines/`: the selected machine's peer ID, or empty. */
export function Machines({ status, rest: peer }: { status: NodeStatus; rest: string }): JSX.Element {
  const { data, failure } = useLive<{ machines: MachineView[] }>('machines', POLL_INTERVAL_MS)
  const machines = data?.machines ?? []
  const selected = machines.find((machine) => machine.peer === peer)
  if (selected !== undefined)
    return <MachinePage machine={selected} leases={status.provider.leases} failure={failure} />
  const attentionCount = machines.filter(text.needsAttention).length
  return (
    <>
      <section class="hero">
        <div>
          <h1>Machines</h1>
          <p>
            {data === undefined ? 'Asking the machines…' : `${text.machinesLine(machines)}.`}
            {attentionCount > 0 && ` ${count(attentionCount, 'needs', 'need')} attention.`}
          </p>
        </div>
      </section>
      <ErrorNotice failure={failure} />
      {data !== undefined && <MachineTable machines={machines} />}
    </>
  )
}

function MachineTable({ machines }: { machines: readonly MachineView[] }): JSX.Element {
  const [search, setSearch] = useState('')
  const nowAt = Date.now()
  const shown = machines
    .filter((machine) => searchableText(machine).includes(search.trim().toLowerCase()))
    .toSorted((a, b) => rank(a) - rank(b))
  return (
    <Card title="Yours, your friends' and your network's">
      {(machines.length >= MIN_MACHINES_FOR_SEARCH || search !== '') && <Field label="Search" onInput={setSearch} />}
      <Table
        label="Machines"
        heads={['Machine', 'Owner', 'State', 'Warnings', 'Last contact', 'Version', 'GPUs', 'In use', 'Your price/h']}
        rows={shown}
        keyOf={({ peer }) => peer}
        cells={(machine) => [
          <a href={`#/machines/${machine.peer}`}>
            <UntrustedText>{text.machineName(machine)}</UntrustedText>
          </a>,
          <UntrustedText>{text.ownerText(machine)}</UntrustedText>,
          <MachineState machine={machine} />,
          machine.warnings.length === 0
            ? '–'
            : text.warningTexts(machine).map((warning) => <div class="unbroken">{warning}</div>),
          <span class="unbroken">{text.contactText(machine, nowAt)}</span>,
          <UntrustedText>{text.peerText(machine.version) || '–'}</UntrustedText>,
          <UntrustedText>{text.unitsText(machine) || '–'}</UntrustedText>,
          <span class="unbroken">{text.utilizationText(machine) || '–'}</span>,
          text.yourPriceText(machine) || '–'
        ]}
      />
      {shown.length === 0 && search !== '' && <Empty>No machine matches.</Empty>}
      {machines.length < 2 && <Empty>No other machines yet. Invite a friend on the home page.</Empty>}
    </Card>
  )
}

/**
 * The sort order. Online machines with a problem come first, so that a long list of offline ones does not bury them.
 */
function rank(machine: MachineView): number {
  if (!machine.isOnline) return 1
  return text.needsAttention(machine) ? 0 : 2
}

function searchableText(machine: MachineView): string {
  const parts = [text.machineName, text.ownerText, text.stateText, text.unitsText].map((part) => part(machine))
  return [...parts, ...text.warningTexts(machine), machine.version].join(' ').toLowerCase()
}
