import test from 'ava'
import { advertBody } from '../../../../protocol/advert/_adverts.ts'
import { NO_CONTACTS } from '../../../../protocol/requester/audience.ts'
import { JOB, Script, specOf } from '../../../../protocol/requester/_script.ts'
import type { ProviderQueryResult } from '../../node.ts'
import { memberToReplace } from './replacement.ts'

const running = (minNodes: number) => new Script().running(['p1', 'p2'], specOf({}, { nodes: 2, minNodes })).job()

/** A search that finds these providers. */
const finds =
  (...peers: string[]) =>
  async () =>
    ({ providers: peers.map((peer) => ({ peer, advert: advertBody() })) }) as ProviderQueryResult

test('a provider is found by its name or peer id, if somebody else fits', async (t) => {
  t.is(await memberToReplace(running(1), 'p2', NO_CONTACTS, finds('p1', 'p2', 'p3')), 'p2')
  await t.throwsAsync(memberToReplace(running(1), 'p2', NO_CONTACTS, finds('p1', 'p2')), {
    message: /^no other provider fits/
  })
  await t.throwsAsync(memberToReplace(running(1), 'p7', NO_CONTACTS, finds('p3')), {
    message: 'p7 is not a provider of this job; its providers are p1, p2'
  })
})

test('a job that cannot start again, or does not run, keeps its providers', async (t) => {
  await t.throwsAsync(memberToReplace(running(0), 'p2', NO_CONTACTS, finds('p3')), { message: /--min-nodes 1/ })
  const offered = new Script().offered(['p1']).job()
  await t.throwsAsync(memberToReplace(offered, 'p1', NO_CONTACTS, finds('p3')), {
    message: `job ${JOB} is not running`
  })
})

test('an excluded provider is no replacement', async (t) => {
  const replacing = memberToReplace(running(1), 'p2', { ...NO_CONTACTS, banned: ['p3'] }, finds('p3'))
  await t.throwsAsync(replacing, { message: /^no other provider fits/ })
})

test('a pool is no replacement', async (t) => {
  const pool = { peer: 'pool', advert: advertBody(), pool: { max: 2, running: 2, freeUnits: 0 } }
  const search = async () => ({ providers: [pool] }) as ProviderQueryResult
  await t.throwsAsync(memberToReplace(running(1), 'p2', NO_CONTACTS, search), { message: /^no other provider fits/ })
})
