import test from 'ava'
import { REFETCH_MS } from '../../limits.ts'
import { outcomeOf } from '../../messages/make.ts'
import { EndCause, type Result } from '../../messages/messages.ts'
import { JOB, Script, specOf } from '../_script.ts'

const BLOB = { sha256: 'b'.repeat(64), sizeBytes: 10 }
const RESULT: Result = {
  type: 'result',
  job: JOB,
  attempt: 1,
  outcome: outcomeOf(EndCause.succeeded, ''),
  outputs: [{ peer: 'a', name: 'a', blob: BLOB }],
  log: BLOB,
  holders: ['a']
}

function downloading(): Script {
  const spec = specOf({ outlastsSilence: true, only: [{ label: 'a', names: ['a'], peers: ['a'] }] })
  return new Script().running(['a'], spec).receive('a', RESULT)
}

function failDownload(script: Script): void {
  script.report({ type: 'resultFetched', job: JOB, attempt: 1, missing: RESULT.outputs }).pass(REFETCH_MS)
}

test('the download of an unattended job outlasts one outage after another', (t) => {
  const script = downloading()
  for (const outage of [1, 2, 3]) {
    for (let minute = 0; minute < 10; minute++) failDownload(script)
    t.is(script.job().state, 'fetching', `outage ${outage}`)
    script.receive('a', RESULT)
  }
  script.report({ type: 'resultFetched', job: JOB, attempt: 1, missing: [] })
  t.like(script.job(), { state: 'ended', missing: [] })
})

test('a lead that answers but sends no files does not keep the job open', (t) => {
  const script = downloading()
  for (let minute = 0; minute < 10; minute++) failDownload(script.receive('a', RESULT))
  t.is(script.job().state, 'ended')
})
