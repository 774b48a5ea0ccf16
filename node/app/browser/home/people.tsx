/** Lists friends, pending invitations and banned users. */
import type { JSX } from 'preact'
import { useState } from 'preact/hooks'
import { count, DAY_MS } from '../../format/units.ts'
import type { PeopleView } from '../../../jobs/people/people.ts'
import { apiRequest, useLive } from '../api.tsx'
import { DialogButton, Button, ConfirmButton, Field, KEEP_DIALOG_OPEN, formText } from '../parts/controls.tsx'
import { Card, Empty, ErrorNotice, UntrustedText, LocalOnly } from '../parts/layout.tsx'

const POLL_INTERVAL_MS = 15_000
const INVITATION_TTL_MS = 7 * DAY_MS

export function People(): JSX.Element {
  const { data, failure } = useLive<PeopleView>('people', POLL_INTERVAL_MS)
  const { friends = [], bans = [], invitations = [] } = data ?? {}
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
      {friends.length + bans.length + invitations.length === 0 && (
        <Empty>No friends yet. Invite someone you know.</Empty>
      )}
      <ul class="rows">
        {friends.map(({ name, machines }) => (
          <li key={name}>
            <UntrustedText>{name}</UntrustedText> <span class="muted">{count(machines.length, 'machine')}</span>
            <LocalOnly>
              <div class="actions">
                <ConfirmButton
                  button="Remove"
                  of={name}
                  title="Remove this friend?"
                  request={['DELETE', `people/friends/${encodeURIComponent(name)}`]}
                >
                  After this, <UntrustedText>{name}</UntrustedText> can run jobs here only if this machine accepts jobs
                  from everyone.
                </ConfirmButton>
              </div>
            </LocalOnly>
          </li>
        ))}
        {invitations.map(({ name, expiresAt }) => (
          <li>
            <UntrustedText>{name}</UntrustedText>{' '}
            <span class="muted">is invited until {new Date(expiresAt).toLocaleDateString('en')}</span>
          </li>
        ))}
        {bans.map(({ name }) => (
          <li key={name}>
            <UntrustedText>{name}</UntrustedText> <span class="state bad">banned</span>
            <LocalOnly>
              <div class="actions">
                <Button
                  of={name}
                  onClick={async () => await apiRequest('DELETE', `people/bans/${encodeURIComponent(name)}`)}
                >
                  Unban
                </Button>
              </div>
            </LocalOnly>
          </li>
        ))}
      </ul>
    </Card>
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
