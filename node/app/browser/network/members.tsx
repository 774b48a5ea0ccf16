/** The members and open invitations of a managed network. */
import type { JSX } from 'preact'
import type { MembersView } from '../../../jobs/members/schema.ts'
import { OUTDATED_MEMBERS_WARNING } from '../../format/machines.ts'
import { capitalised } from '../../format/text.ts'
import { dateTime, shortPeer } from '../../format/units.ts'
import { useLive } from '../api.tsx'
import { Card, ErrorNotice, Table, UntrustedText } from '../parts/layout.tsx'
import { OwnerActions } from '../parts/owner-actions.tsx'

const POLL_MS = 10_000

export function Members(): JSX.Element {
  const { data, failure } = useLive<MembersView>('network/members', POLL_MS)
  const { members = [], invitations = [], mayBeOutdated = false } = data ?? {}
  return (
    <>
      <Card
        title="Members"
        about="One row for each machine. A ban keeps a person's jobs off your machine. Admins change the list with swarm network."
      >
        <ErrorNotice failure={failure} />
        {mayBeOutdated && <p class="notice warn">{capitalised(OUTDATED_MEMBERS_WARNING)}.</p>}
        <Table
          label="Members"
          heads={['Name', 'Role', 'Machine', 'Since', 'Admitted by', '']}
          rows={members}
          keyOf={({ peer }) => peer}
          cells={({ name, isAdmin, enforces, peer, admittedAt, byName }) => [
            <UntrustedText>{name}</UntrustedText>,
            `${isAdmin ? 'admin' : 'member'}${enforces ? '' : ', enforces nothing'}`,
            <span title={peer}>{shortPeer(peer)}</span>,
            dateTime(admittedAt),
            <UntrustedText>{byName}</UntrustedText>,
            <OwnerActions person={{ requester: peer, knownAs: name }} />
          ]}
        />
      </Card>
      {invitations.length > 0 && (
        <Card title="Open invitations">
          <Table
            label="Open invitations"
            heads={['Name', 'Valid until', 'Invited by']}
            rows={invitations}
            keyOf={({ name, expiresAt }) => `${name}/${expiresAt}`}
            cells={({ name, expiresAt, byName }) => [
              <UntrustedText>{name}</UntrustedText>,
              dateTime(expiresAt),
              <UntrustedText>{byName}</UntrustedText>
            ]}
          />
        </Card>
      )}
    </>
  )
}
