/** The detail view of one machine, including the details that it sends only to its owner. */
import type { JSX } from 'preact'
import type { MachineDetails, MachineView } from '../../../jobs/machine-schema.ts'
import type { LeaseView } from '../../../jobs/node.ts'
import * as text from '../../format/machines.ts'
import type { Failure } from '../api.tsx'
import { ConfirmButton } from '../parts/controls.tsx'
import { Card, Empty, Facts, ErrorNotice, LocalOnly, Table, UntrustedText } from '../parts/layout.tsx'
import { OwnerActions } from '../parts/owner-actions.tsx'

export function MachineState({ machine }: { machine: MachineView }): JSX.Element {
  return <span class={`state unbroken ${text.machineHealth(machine)}`}>{text.stateText(machine)}</span>
}

interface MachinePageProps {
  machine: MachineView
  /** The leases of this node. Only these jobs can be stopped from here. */
  leases: readonly LeaseView[]
  failure: Failure | undefined
}

export function MachinePage({ machine, leases, failure }: MachinePageProps): JSX.Element {
  const { peer, details, relation, isOnline } = machine
  const name = text.machineName(machine)
  const facts = {
    Owner: text.ownerText(machine),
    'Last contact': text.contactText(machine, Date.now()),
    Version: text.peerText(machine.version),
    GPUs: text.unitsText(machine),
    'In use': text.utilizationText(machine),
    'Your price per hour': text.yourPriceText(machine),
    Warnings: text.warningTexts(machine).join(', '),
    'Peer ID': peer
  }
  const nonEmptyFacts = Object.entries(facts).filter(([, fact]) => fact !== '')
  return (
    <>
      <section class="hero">
        <div>
          <h1>
            <UntrustedText>{name}</UntrustedText>
          </h1>
          <p>
            <MachineState machine={machine} /> <a href="#/machines">All machines</a>
          </p>
        </div>
        {(relation === 'friend' || relation === 'member') && (
          <OwnerActions person={{ requester: peer, friend: machine.friend, knownAs: machine.member }}>
            {relation === 'member' && !isOnline && (
              <LocalOnly>
                <ConfirmButton button="Forget" title="Forget this machine?" request={['DELETE', `machines/${peer}`]}>
                  It leaves the list until it is seen again.
                </ConfirmButton>
              </LocalOnly>
            )}
          </OwnerActions>
        )}
      </section>
      <ErrorNotice failure={failure} />
      <Card title="Machine">
        <Facts
          of={Object.fromEntries(nonEmptyFacts.map(([label, fact]) => [label, <UntrustedText>{fact}</UntrustedText>]))}
        />
      </Card>
      {details !== undefined && <Details details={details} leases={relation === 'self' ? leases : []} />}
      {details === undefined && isOnline && <p class="muted">{text.noDetailsText(machine)}</p>}
    </>
  )
}

function Details({ details, leases }: { details: MachineDetails; leases: readonly LeaseView[] }): JSX.Element {
  const { notOffered, warnings, jobs } = details
  const actionsFor = (job: string): JSX.Element | undefined => {
    const lease = leases.find((each) => each.job === job)
    return lease && <OwnerActions person={lease} job={lease} />
  }
  return (
    <>
      {[...(notOffered === undefined ? [] : [`Not offered: ${notOffered}`]), ...warnings].map((warning) => (
        <p class="notice warn">
          <UntrustedText>{text.peerText(warning)}</UntrustedText>
        </p>
      ))}
      <Card title="Jobs on it" about={text.earningsText(details)}>
        {jobs.length === 0 && <Empty>No job runs there now.</Empty>}
        <Table
          label="Jobs on it"
          heads={['Job', 'Requester', 'Units', '']}
          rows={jobs}
          keyOf={({ job }) => job}
          cells={({ job, name, requester, units }) => [
            <UntrustedText>{text.peerText(name)}</UntrustedText>,
            <UntrustedText>{text.peerText(requester)}</UntrustedText>,
            units,
            actionsFor(job)
          ]}
        />
      </Card>
    </>
  )
}
