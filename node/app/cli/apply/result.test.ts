import test from 'ava'
import { EndCause } from '../../../../protocol/messages/messages.ts'
import type { LogEvent } from '../../../core/events/events.ts'
import type { JobResult, JobView } from '../../../jobs/job.ts'
import { earlierMembers, isWholeAfterCrash } from './result.ts'

test('the members of an attempt count for the result if it started, since a restart restores their files', (t) => {
  const planned = (attempt: number, name: string) => ({
    event: 'job:planned',
    attempt,
    plan: [
      { name, role: 'member' },
      { name: 'unused', role: 'reserve' }
    ]
  })
  const started = (attempt: number) => ({ event: 'job:started', attempt })
  const events = [planned(1, 'declined'), planned(2, 'lost'), started(2), planned(3, 'last'), started(3)]
  const names = earlierMembers(events as unknown as LogEvent[]).map(({ name }) => name)
  t.deepEqual(names, ['lost'])
})

const own = { missing: false, reason: '', sizeBytes: 1 }
const backup = { ...own, reason: 'its last backup', isBackup: true }
const restarted = { ...own, reason: '/tmp and the last writes: they may be missing' }
const CRASHES: Record<string, [object[], EndCause, boolean]> = {
  'a whole backup': [[backup], EndCause.driverLost, true],
  'the files of a provider that is back': [[restarted, own], EndCause.driverLost, false],
  'a backup with a torn file': [[{ ...backup, isBackup: undefined }], EndCause.driverLost, false],
  'a backup beside newer files': [[backup, own], EndCause.driverLost, false],
  'files without those of one member': [[restarted, { ...own, missing: true }], EndCause.driverLost, false],
  'the backup of a program that went on to its end': [[backup], EndCause.succeeded, false]
}

for (const [title, [providers, cause, isWhole]] of Object.entries(CRASHES))
  test(`applying ${title} ${isWhole ? 'succeeds' : 'fails'}`, (t) => {
    t.is(isWholeAfterCrash({ providers } as JobResult, { outcome: { cause } } as JobView), isWhole)
  })
