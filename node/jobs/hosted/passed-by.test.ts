import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import test from 'ava'
import type { Message, Signed } from '../../../protocol/messages/messages.ts'
import { NEEDS, SETTINGS } from '../../../protocol/provider/_fixtures.ts'
import { openStore } from '../../core/store/store.ts'
import { MissedJobCounter } from './passed-by.ts'

const DAY_MS = 86_400_000

test('jobs that would have fitted for less are counted once each, with the best price', async (t) => {
  const dir = await mkdtemp(join(tmpdir(), 'swarm-passed-by-'))
  const store = await openStore({ dir })
  t.teardown(async () => {
    await store.close()
    await rm(dir, { recursive: true })
  })
  let now = 400 * DAY_MS
  const passedBy = new MissedJobCounter(store.hosted, 'me', () => now)
  const settings = { ...SETTINGS, priceMicroPerGpuHour: 100, allow: ['*'], banned: ['bad'] }
  const offer = (job: string, maxPriceMicroPerGpuHour: number, more = {}, from = 'anna'): void =>
    passedBy.observe(
      {
        from,
        body: { type: 'jobOffer', job, needs: { ...NEEDS, maxPriceMicroPerGpuHour, ...more } }
      } as Signed<Message>,
      settings
    )
  offer('a', 50)
  offer('a', 50)
  offer('b', 80)
  offer('it pays enough', 100)
  offer('it has no limit', 0)
  offer('it fits nowhere', 50, { cpus: 4000 })
  offer('own', 90, {}, 'me')
  offer('of somebody who is banned', 90, {}, 'bad')
  t.deepEqual(await passedBy.list(30), { jobs: 2, withoutLimit: 0, bestMicro: 80 })
  now += 40 * DAY_MS
  offer('c', 10)
  t.deepEqual(await passedBy.list(30), { jobs: 1, withoutLimit: 0, bestMicro: 10 })

  offer('dollars are no credits', 20, { limitUnit: 'USD' })
  Object.assign(settings, { currency: 'USD', friends: ['ben'] })
  offer('credits are no dollars', 30)
  offer('it is free for a friend', 90, { limitUnit: 'USD' }, 'ben')
  const pays = { currency: 'USD' }
  offer('d', 40, { limitUnit: 'USD', pays })
  offer('it pays any price', 0, { pays })
  offer('its node has no monthly limit', 0)
  offer('its monthly limit is in euros', 0, { pays: { currency: 'EUR' } })
  t.deepEqual(await passedBy.list(30, 'USD'), { jobs: 4, withoutLimit: 3, bestMicro: 40 })
  t.deepEqual(await passedBy.list(30), { jobs: 2, withoutLimit: 1, bestMicro: 10 })

  const body = { type: 'jobOffer', job: 'only a question', needs: NEEDS, isInquiry: true }
  passedBy.observe({ from: 'anna', body } as Signed<Message>, settings)
  t.like(await passedBy.list(30, 'USD'), { jobs: 4 })
})
