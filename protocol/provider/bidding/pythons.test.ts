import test from 'ava'
import type { ProviderSettings } from '../../provider-settings.ts'
import type { JobOffer } from '../../messages/messages.ts'
import { Bench } from '../_bench.ts'
import { JOB, NEEDS, REQUESTER, SETTINGS } from '../_fixtures.ts'
import { ASSUMED_PYTHON_MS } from '../demands.ts'

const requirements = '12'.repeat(32)
const settings: ProviderSettings = {
  ...SETTINGS,
  versions: { ...SETTINGS.versions, pythons: ['3.12', '3.13'] },
  builds: true,
  buildMs: 7_000,
  environments: [requirements],
  installedPythons: { '3.13': [] }
}

function answer(needs: Partial<JobOffer['needs']>): Bench {
  const about = { job: JOB, attempt: 1, name: 'train', addrs: [], trace: 't-1', oneIn: 0 }
  return new Bench(undefined, settings).hear(REQUESTER, { type: 'jobOffer', ...about, needs: { ...NEEDS, ...needs } })
}

test('a bid names the Python that the job gets', (t) => {
  t.is(answer({ python: '3.12' }).sent('bid')[0]?.body.versions.python, '3.12')
  t.like(answer({}).sent('bid')[0]?.body.versions, { python: '3.11', pythons: ['3.12', '3.13'] })
  t.like(answer({ python: '3.14' }).sent('refusal')[0]?.body, { field: 'python', have: '3.11, 3.12, 3.13' })
})

test('a bid includes the time to install a Python, and counts only environments of that version', (t) => {
  const waitOf = (needs: Partial<JobOffer['needs']>) => answer(needs).sent('bid')[0]?.body.startWaitMs
  t.is(waitOf({ python: '3.11', requirements }), 0)
  t.is(waitOf({ python: '3.13' }), 0)
  t.is(waitOf({ python: '3.13', requirements }), 7_000)
  t.is(waitOf({ python: '3.12', requirements }), ASSUMED_PYTHON_MS + 7_000)
})

test('the grant and the work have the Python of the Award', (t) => {
  const bench = new Bench(undefined, settings)
  bench.granted({ needs: { ...NEEDS, python: '3.12.4' } })
  t.deepEqual(bench.sent('leaseGrant')[0]?.body.versions, { ...SETTINGS.versions, python: '3.12' })
  t.is(bench.did('prepareWork')[0]?.python, '3.12')
})
