import test from 'ava'
import { Feature, SHARED_FOR_TRUSTED, withFeature } from '../../fit/features.ts'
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

for (const [who, settings, answer, isPrivate = false] of CASES)
  test(`${who} asks for a shared directory, and gets "${answer}"`, (t) => {
    const versions = { ...SETTINGS.versions, features: [Feature.shared] }
    const bench = new Bench(undefined, { ...SETTINGS, allow: ['*'], versions, ...settings })
    bench.report({ type: 'paymentPolicy', monthlyLimit: undefined, isPrivate })
    const needs = withFeature(NEEDS, Feature.shared)
    bench.hear(REQUESTER, {
      type: 'jobOffer',
      job: JOB,
      attempt: 1,
      name: '',
      needs,
      addrs: [],
      trace: TRACE,
      oneIn: 0
    })
    t.is(bench.sent('bid').length > 0 ? 'bid' : bench.sent('refusal')[0]?.body.have, answer)
  })
