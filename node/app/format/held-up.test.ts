import test from 'ava'
import { heldUpText } from './held-up.ts'

test('the text about a slow provider says what is done about it, or what the user can do', (t) => {
  const text = (more: Record<string, boolean | string>) =>
    heldUpText({
      event: 'job:held-up',
      t: 0,
      mono: 0,
      node: 'me',
      job: 'j-1',
      name: 'navy-finch',
      gainMs: 1_440_000,
      ...more
    })
  const slow = 'navy-finch is a straggler: without it the job would finish 24 min sooner; '
  t.is(text({ replaces: true, restarts: true }), `${slow}a faster provider will replace it as soon as one is free`)
  t.is(
    text({ replaces: false, restarts: true }),
    `${slow}\`swarm job replace j-1 navy-finch\` replaces it with another provider`
  )
  t.is(
    text({ replaces: false, restarts: false }),
    `${slow}with --min-nodes and --replace-slow, another provider could replace it`
  )
  t.regex(text({ restarts: true, name: 'x; reboot' }), /replace j-1 'x; reboot'`/)
})
