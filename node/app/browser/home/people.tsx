/** Friends, whose jobs may run here, and people whose jobs never do. */
import type { JSX } from 'preact'
import { useState } from 'preact/hooks'
import { count, DAY_MS } from '../../format/units.ts'
import type { PeopleView } from '../../../jobs/people/people.ts'
import { ask, useLive } from '../api.tsx'
import { Ask, Button, Confirm, Field, STAYS, textIn } from '../parts/controls.tsx'
import { Card, Empty, Failed, Theirs, OnlyHere } from '../parts/layout.tsx'

const EVERY_MS = 15_000
const VALID_MS = 7 * DAY_MS

export function People(): JSX.Element {
  const { data, failure } = useLive<PeopleView>('people', EVERY_MS)
  const { friends = [], bans = [], invitations = [] } = data ?? {}
  return (
    <Card
      title="Friends"
      about="Friends can run jobs on this machine, and you can run jobs on theirs."
      action={
        <OnlyHere>
          <Join />
          <Invite />
        </OnlyHere>
      }
    >
      <Failed failure={failure} />
      {friends.length + bans.length + invitations.length === 0 && (
        <Empty>No friends yet. Invite someone you know.</Empty>
      )}
      <ul class="rows">
        {friends.map(({ name, machines }) => (
          <li>
            <Theirs>{name}</Theirs> <span class="muted">{count(machines.length, 'machine')}</span>
            <OnlyHere>
              <div class="actions">
                <Confirm
                  button="Remove"
                  of={name}
                  title="Remove this friend?"
                  request={['DELETE', `people/friends/${encodeURIComponent(name)}`]}
                >
                  After this, <Theirs>{name}</Theirs> can run jobs here only if this machine accepts jobs from everyone.
                </Confirm>
              </div>
            </OnlyHere>
          </li>
        ))}
        {invitations.map(({ name, expiresAt }) => (
          <li>
            <Theirs>{name}</Theirs>{' '}
            <span class="muted">is invited until {new Date(expiresAt).toLocaleDateString('en')}</span>
          </li>
        ))}
        {bans.map(({ name }) => (
          <li>
            <Theirs>{name}</Theirs> <span class="state bad">banned</span>
            <OnlyHere>
              <div class="actions">
                <Button of={name} onClick={async () => await ask('DELETE', `people/bans/${encodeURIComponent(name)}`)}>
                  Unban
                </Button>
              </div>
            </OnlyHere>
          </li>
        ))}
      </ul>
    </Card>
  )
}

function Invite(): JSX.Element {
  const [text, setText] = useState('')
  const invite = async (form: FormData): Promise<unknown> => {
    const asked = { name: textIn(form, 'name'), expiresAt: Date.now() + VALID_MS }
    const { invitation } = await ask<{ invitation: string }>('POST', 'people/invitations', asked)
    setText(invitation)
    return STAYS
  }
  return (
    <Ask
      button="Invite"
      look="main"
      title="Invite a friend"
      onConfirm={text === '' ? invite : undefined}
      onClose={() => setText('')}
    >
      {text === '' ? (
        <Field name="name" label="Friend's name" hint="Letters and digits. This is the name shown here." required />
      ) : (
        <>
          <p>Send this command to your friend. It is valid for one machine for seven days:</p>
          <p class="copy">swarm join {text}</p>
        </>
      )}
    </Ask>
  )
}

function Join(): JSX.Element {
  const join = async (form: FormData): Promise<unknown> =>
    await ask('POST', 'people/friends', {
      invitation: textIn(form, 'invitation')
        .replace(/^\s*swarm join\s+/, '')
        .trim()
    })
  return (
    <Ask button="Accept an invitation" title="Accept an invitation" confirm="Accept" onConfirm={join}>
      <Field name="invitation" label="Invitation" hint="Starts with swarm-friend-." required />
    </Ask>
  )
}
