import test from 'ava'
import { Bench } from '../_bench.ts'
import { alice, awardOf, NEEDS, REQUESTER, SETTINGS } from '../_fixtures.ts'

test('a provider that offers the internet says so in its advert, and a job that asks for it gets it at the hold', (t) => {
  const bench = new Bench(alice, { ...SETTINGS, notes: { driver: '1' }, egress: 'internet' })
  t.deepEqual(bench.did('advertise')[0]?.advert.notes, { driver: '1', egress: 'internet' })
  bench.hear(REQUESTER, awardOf({ needs: { ...NEEDS, egress: 'internet' } }))
  t.is(bench.did('prepareWork')[0]?.egress, 'internet')
})

test('a job that does not ask for the internet does not get it', (t) => {
  const bench = new Bench(alice, { ...SETTINGS, egress: 'internet' })
  bench.hear(REQUESTER, awardOf())
  t.is(bench.did('prepareWork')[0]?.egress, '')
})
