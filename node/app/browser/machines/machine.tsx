/** One machine of the list, with the details that it sends to its owner. */
import type { JSX } from 'preact'
import type { MachineDetails, MachineView } from '../../../jobs/machine-schema.ts'
import * as text from '../../format/machines.ts'
import type { Failure } from '../api.tsx'
import { Confirm } from '../parts/controls.tsx'
import { Card, Empty, Facts, Failed, OnlyHere, Table, Theirs } from '../parts/layout.tsx'

export function MachineState({ machine }: { machine: MachineView }): JSX.Element {
  return <span class={`state unbroken ${text.lookOf(machine)}`}>{text.stateText(machine)}</span>
}

export function MachinePage({ machine, failure }: { machine: MachineView; failure: Failure | undefined }): JSX.Element {
  const { peer, details, relation, isOnline } = machine
  const name = text.machineName(machine)
  const facts = {
    Owner: text.ownerText(machine),
    'Last contact': text.contactText(machine, Date.now()),
    Version: text.peerText(machine.version),
    GPUs: text.unitsText(machine),
    'In use': text.useText(machine),
    'Your price per hour': text.yourPriceText(machine),
    Warnings: text.warningTexts(machine).join(', '),
    'Peer ID': peer
  }
  const known = Object.entries(facts).filter(([, fact]) => fact !== '')
  return (
    <>
      <section class="hero">
        <div>
          <h1>
            <Theirs>{name}</Theirs>
          </h1>
          <p>
            <MachineState machine={machine} /> <a href="#/machines">All machines</a>
          </p>
        </div>
        {relation === 'member' && !isOnline && (
          <OnlyHere>
            <div class="actions">
              <Confirm button="Forget" title="Forget this machine?" request={['DELETE', `machines/${peer}`]}>
                It leaves the list until it is seen again.
              </Confirm>
            </div>
          </OnlyHere>
        )}
      </section>
      <Failed failure={failure} />
      <Card title="Machine">
        <Facts of={Object.fromEntries(known.map(([label, fact]) => [label, <Theirs>{fact}</Theirs>]))} />
      </Card>
      {details !== undefined && <Details details={details} />}
      {details === undefined && isOnline && <p class="muted">{text.noDetailsText(machine)}</p>}
    </>
  )
}

function Details({ details }: { details: MachineDetails }): JSX.Element {
  const { notOffered, warnings, jobs } = details
  return (
    <>
      {[...(notOffered === undefined ? [] : [`Not offered: ${notOffered}`]), ...warnings].map((warning) => (
        <p class="notice warn">
          <Theirs>{text.peerText(warning)}</Theirs>
        </p>
      ))}
      <Card title="Jobs on it" about={text.earningsText(details)}>
        {jobs.length === 0 && <Empty>No job runs there now.</Empty>}
        <Table
          label="Jobs on it"
          heads={['Job', 'Requester', 'Units']}
          rows={jobs.map(({ name, requester, units }) => [
            <Theirs>{text.peerText(name)}</Theirs>,
            <Theirs>{text.peerText(requester)}</Theirs>,
            units
          ])}
        />
      </Card>
    </>
  )
}
