import test from 'ava'
import { canShare, Feature, SHARED_FOR_TRUSTED, withFeature } from '../../fit/features.ts'
import type { ProviderSettings } from '../../provider-settings.ts'
import { Bench } from '../_bench.ts'
import { JOB, NEEDS, REQUESTER, SETTINGS, TRACE } from '../_fixtures.ts'

const CASES: Array<[who: string, settings: Partial<ProviderSettings>, answer: string, isPrivate?: boolean]> = [
  ['a stranger', {}, SHARED_FOR_TRUSTED],
  ["a stranger with the owner's consent", { sharesWithAnyone: true }, 'bid'],
  ["the owner's other machine", { owners: [REQUESTER], friends: [REQUESTER] }, 'bid'],
  ['a friend', { friends: [REQUESTER] }, 'bid'],
  ['a member of a private network', {}, 'bid', true],
  ['a friend of a provider that cannot mount', { friends: [REQUESTER], versions: SETTINGS.versions }, 'none']
]

function offered(needs: typeof NEEDS, settings: Partial<ProviderSettings>, isPrivate: boolean): Bench {
  const versions = { ...SETTINGS.versions, features: [Feature.shared] }
  const bench = new Bench(undefined, { ...SETTINGS, allow: ['*'], versions, ...settings })
  bench.report({ type: 'paymentPolicy', monthlyLimit: undefined, isPrivate })
  bench.hear(REQUESTER, { type: 'jobOffer', job: JOB, attempt: 1, name: '', needs, addrs: [], trace: TRACE, oneIn: 0 })
  return bench
}

for (const [who, settings, answer, isPrivate = false] of CASES) {
  test(`${who} asks for a shared directory, and gets "${answer}"`, (t) => {
    const bench = offered(withFeature(NEEDS, Feature.shared), settings, isPrivate)
    t.is(bench.sent('bid').length > 0 ? 'bid' : bench.sent('refusal')[0]?.body.have, answer)
  })

  test(`${who} does not ask for it, and the bid says whether the provider would share`, (t) => {
    const bids = offered(NEEDS, settings, isPrivate).sent('bid')
    t.deepEqual(
      bids.map(({ body }) => canShare(body.versions)),
      [answer === 'bid']
    )
  })
}
