import test from 'ava'
import type { EndCause } from '../../../protocol/messages/messages.ts'
import { knownProviders } from './known-providers.ts'

const HOUR_MS = 3_600_000
const receipt = (provider: string, job: string, cause: EndCause, role: 'requester' | 'provider' = 'requester') => ({
  role,
  provider,
  job,
  cause,
  unitMs: HOUR_MS
})

async function* list<T>(items: T[]): AsyncGenerator<T> {
  yield* items
}

test('a provider is known by the jobs that ran there, and by those that it lost', async (t) => {
  const known = await knownProviders(
    list([
      receipt('p1', 'one', 'restarted'),
      receipt('p1', 'one', 'succeeded'),
      receipt('p1', 'two', 'failed'),
      receipt('p2', 'two', 'succeeded'),
      receipt('me', 'of another', 'succeeded', 'provider')
    ]),
    ['p1', 'p1', 'p2', 'p2'].map((provider, at) => {
      return { family: 'train', gpu: 'a100', gpus: 1, provider, stepsPerSecond: provider === 'p1' ? 20 + at : 10 }
    })
  )
  t.like(known.get('p1'), { jobs: 2, lost: 1, unitMs: 3 * HOUR_MS })
  t.like(known.get('p2'), { jobs: 1, lost: 0, unitMs: HOUR_MS })
  t.true((known.get('p1')?.speed ?? 0) > 1)
  t.true((known.get('p2')?.speed ?? 1) < 1)
  t.false(known.has('me'))
})
