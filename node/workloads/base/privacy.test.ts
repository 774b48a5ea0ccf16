import test from 'ava'
import { NO_REQUIREMENTS } from '../../../protocol/messages/messages.ts'
import { KEPT_DEFAULT, KEPT_MEMBERS } from '../../core/text/only.ts'
import { assertRestrictionsKept, mayBeStricter } from './privacy.ts'
import type { ProgramJob } from './program-job.ts'

const job = (only: string | undefined, setting = ''): ProgramJob =>
  ({ only, origin: { setting }, needs: NO_REQUIREMENTS }) as unknown as ProgramJob
const byDefault = job(undefined, KEPT_DEFAULT)

const ROWS: Array<[previous: ProgramJob, current: ProgramJob, 'kept' | 'replaced' | 'refused']> = [
  [byDefault, byDefault, 'kept'],
  [byDefault, job(undefined, 'anyone'), 'kept'],
  [byDefault, job(undefined), 'kept'],
  [byDefault, job('friends'), 'replaced'],
  [job('anyone'), byDefault, 'replaced'],
  [job(undefined), byDefault, 'replaced'],
  [job(undefined), job(undefined, KEPT_MEMBERS), 'kept'],
  [job('member:anna'), job(undefined, KEPT_MEMBERS), 'refused'],
  [job('friends'), byDefault, 'refused'],
  [job(undefined, 'mine'), byDefault, 'refused']
]

test('a re-run replaces jobs that may be with strangers, and never drops a rule silently', (t) => {
  for (const [previous, current, expected] of ROWS) {
    const row = JSON.stringify([previous, current], ['only', 'origin', 'setting'])
    const check = (): void => assertRestrictionsKept('service', 'chat', current, [previous])
    if (expected === 'refused') t.throws(check, { message: /repeat that, or .* --only anyone$/ }, row)
    else {
      t.notThrows(check, row)
      t.is(mayBeStricter(current, previous), expected === 'replaced', row)
    }
  }
})
