import test from 'ava'
import { trialAdvice } from './trial-advice.ts'
import type { TrialFailure } from './trial.ts'

test('a failed trial names what is missing, the next command and the cause', (t) => {
  const cases: Array<[TrialFailure['step'], cause: string, inContainer: boolean, expected: RegExp]> = [
    ['sandbox', 'bwrap: Failed to make / slave: Permission denied', true, /^permission to .*--privileged/],
    ['sandbox', 'bwrap: Failed to make / slave: Permission denied', false, /^permission to .*journalctl/],
    ['sandbox', 'bwrap: Creating new namespace failed: Invalid argument', true, /^kernel support .*standard kernel/],
    ['tunnel', 'Failed to create a new network namespace: No space left on device', false, /^room for .*sysctl user/],
    ['addresses', 'RTNETLINK answers: Operation not supported', false, /^IPv6 .*\/proc\/cmdline/],
    ['sandbox', 'something new', false, /^support for sandboxes: `journalctl/]
  ]
  for (const [step, cause, inContainer, expected] of cases) {
    const line = trialAdvice({ step, cause }, 'wireguard-go', inContainer)
    t.regex(line, expected)
    t.true(line.includes(cause))
  }
  t.regex(trialAdvice({ step: 'tunnel', cause: 'fopen: Permission denied' }, 'kernel'), /apt-get install wireguard-go/)
})
