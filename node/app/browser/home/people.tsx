/** Lists friends, pending invitations and banned users. */
import type { JSX } from 'preact'
import { useContext, useState } from 'preact/hooks'
import { count, DAY_MS } from '../../format/units.ts'
import type { Friend, OpenInvitation } from '../../../jobs/people/people.ts'
import { apiRequest } from '../api.tsx'
import { DialogButton, ConfirmButton, Field, KEEP_DIALOG_OPEN, formText } from '../parts/controls.tsx'
import { Card, Empty, ErrorNotice, UntrustedText, LocalOnly } from '../parts/layout.tsx'
import { banOf, OwnerActions, type Person } from '../parts/owner-actions.tsx'
import { ViewerContext } from '../parts/viewer.ts'

const INVITATION_TTL_MS = 7 * DAY_MS

export function People(): JSX.Element {
  const { data, failure } = useContext(ViewerContext).people
  const { friends = [], bans = [], invitations = [] } = data ?? {}
  const friendsBans = friends.map((friend) => banOf(personOf(friend), bans))
  const otherBans = bans.filter((ban) => !friendsBans.includes(ban))
  return (
    <Card
      title="Friends"
      about="Friends can run jobs on this machine, and you can run jobs on theirs."
      action={
        <LocalOnly>
          <AcceptInvitationButton />
          <InviteButton />
        </LocalOnly>
      }
    >
      <ErrorNotice failure={failure} />
      {data !== undefined && friends.length + bans.length + invitations.length === 0 && (
        <Empty>No friends yet. Invite someone you know.</Empty>
      )}
      <ul class="rows">
        {friends.map((friend, index) => (
          <FriendRow key={`friend/${friend.name}`} friend={friend} isBanned={friendsBans[index] !== undefined} />
        ))}
        {[...Map.groupBy(invitations, ({ name }) => name)].map(([name, open]) => (
          <InvitationRow key={`invitation/${name}`} name={name} open={open} />
        ))}
        {otherBans.map(({ name, peers }) => (
          <li key={`ban/${name}`}>
            <UntrustedText>{name}</UntrustedText> <span class="state bad">banned</span>
            <OwnerActions person={{ requester: peers[0] ?? name, friend: name }} />
          </li>
        ))}
      </ul>
    </Card>
  )
}

function personOf({ name, machines }: Friend): Person {
  return { requester: machines[0]?.peer ?? '', friend: name }
}

function FriendRow({ friend, isBanned }: { friend: Friend; isBanned: boolean }): JSX.Element {
  const { name, machines } = friend
  return (
    <li>
      <UntrustedText>{name}</UntrustedText> <span class="muted">{count(machines.length, 'machine')}</span>
      {isBanned && <span class="state bad">banned</span>}
      <OwnerActions person={personOf(friend)}>
        <LocalOnly>
          <ConfirmButton
            button="Remove"
            of={name}
            title="Remove this friend?"
            request={['DELETE', `people/friends/${encodeURIComponent(name)}`]}
          >
            After this, <UntrustedText>{name}</UntrustedText> can run jobs here only if this machine accepts jobs from
            everyone, or from that person as a member.
          </ConfirmButton>
        </LocalOnly>
      </OwnerActions>
    </li>
  )
}

function InvitationRow({ name, open }: { name: string; open: readonly OpenInvitation[] }): JSX.Element {
  const until = new Date(Math.max(...open.map(({ expiresAt }) => expiresAt))).toLocaleDateString('en')
  return (
    <li>
      <UntrustedText>{name}</UntrustedText>{' '}
      <span class="muted">
        has {count(open.length, 'open invitation')}, until {until}
      </span>
      <LocalOnly>
        <div class="actions">
          <ConfirmButton
            button="Withdraw"
            of={`the invitations of ${name}`}
            title="Withdraw the invitations?"
            request={['DELETE', `people/invitations/${encodeURIComponent(name)}`]}
          >
            The open invitations of <UntrustedText>{name}</UntrustedText> stop working. Machines that have joined stay.
          </ConfirmButton>
        </div>
      </LocalOnly>
    </li>
  )
}

function InviteButton(): JSX.Element {
  const [invitationText, setInvitationText] = useState('')
  const invite = async (form: FormData): Promise<unknown> => {
    const body = { name: formText(form, 'name'), expiresAt: Date.now() + INVITATION_TTL_MS }
    const { invitation } = await apiRequest<{ invitation: string }>('POST', 'people/invitations', body)
    setInvitationText(invitation)
    return KEEP_DIALOG_OPEN
  }
  return (
    <DialogButton
      button="Invite"
      look="main"
      title="Invite a friend"
      onConfirm={invitationText === '' ? invite : undefined}
      onClose={() => setInvitationText('')}
    >
      {invitationText === '' ? (
        <Field name="name" label="Friend's name" hint="Letters and digits. This is the name shown here." required />
      ) : (
        <>
          <p>Send this command to your friend. It is valid for one machine for seven days:</p>
          <p class="copy">swarm join {invitationText}</p>
        </>
      )}
    </DialogButton>
  )
}

function AcceptInvitationButton(): JSX.Element {
  const join = async (form: FormData): Promise<unknown> =>
    await apiRequest('POST', 'people/friends', {
      invitation: formText(form, 'invitation')
        .replace(/^\s*swarm join\s+/, '')
        .trim()
    })
  return (
    <DialogButton button="Accept an invitation" title="Accept an invitation" confirm="Accept" onConfirm={join}>
      <Field name="invitation" label="Invitation" hint="Starts with swarm-friend-." required />
    </DialogButton>
  )
}
