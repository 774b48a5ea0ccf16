import test from 'ava'
import { testWork } from '../_fakes.ts'

test('the power limit is set before a lease is ready, and a GPU that does not take it ends the lease with the reason', async (t) => {
  const set = Promise.withResolvers<void>()
  const good = await testWork(t, { power: set.promise })
  good.prepare()
  good.join()
  good.start()
  await good.reported('prepared')
  set.resolve()
  await good.reported('workReady')
  t.true(good.done.indexOf('power 250') < good.done.indexOf('head'), good.done.join())
  await good.work.limitPower()
  t.is(good.done.filter((step) => step === 'power 250').length, 2, 'the owner has changed it')

  const refused = Promise.reject(new Error('the power limit of GPU-a stays at 450 W'))
  refused.catch(() => {})
  const bad = await testWork(t, { power: refused })
  bad.prepare()
  t.like(await bad.reported('workFailed'), {
    cause: 'preparing-failed',
    detail: 'the power limit of GPU-a stays at 450 W'
  })
  bad.stop(false)
  await bad.reported('stopped')
  t.true(bad.done.includes('destroy'), 'which gives back the earlier limit')
})
