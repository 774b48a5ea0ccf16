import test from 'ava'
import { type NoGangStep, noGangSteps, type SearchFacts } from './no-gang.ts'

const NOBODY: SearchFacts = {
  bids: 0,
  busy: 0,
  silent: 0,
  fewestNodes: 1,
  attempt: 1,
  wasCalled: false,
  arePoolsUnresponsive: false,
  isSoonFree: false,
  isSplit: false,
  isWholeBusy: false,
  splitsBeforeQueueing: false,
  maySplit: false,
  mayWait: false,
  mayRelax: false,
  mayTakeAlternative: false,
  hasOpenFallback: false
}
const BUSY = { busy: 1, mayWait: true }
const FALLBACKS = { mayRelax: true, maySplit: true }

const CASES: Array<[title: string, facts: Partial<SearchFacts>, first: NoGangStep]> = [
  [
    'a called job asks everyone before it waits',
    { ...BUSY, wasCalled: true, arePoolsUnresponsive: true },
    'askEveryone'
  ],
  [
    'a restarting pool is worth a retry',
    { ...BUSY, arePoolsUnresponsive: true, splitsBeforeQueueing: true },
    'retryPools'
  ],
  ['a split comes before the queue', { ...BUSY, splitsBeforeQueueing: true }, 'splitWhileBusy'],
  ['a short cleanup causes no split', { ...BUSY, splitsBeforeQueueing: true, isSoonFree: true }, 'queue'],
  [
    'a failed split queues for a whole provider',
    { ...BUSY, bids: 1, isSplit: true, isWholeBusy: true },
    'queueUnsplit'
  ],
  ['a split queues for its second provider', { ...BUSY, bids: 1, isSplit: true }, 'queue'],
  ['a split does not queue for a single provider', { ...BUSY, isSplit: true }, 'retryOrEnd'],
  ['even an impatient job waits for a cleanup', { busy: 1, silent: 1, isSoonFree: true }, 'retryAfterCleanup'],
  ['a silent provider is asked again before any fallback', { ...FALLBACKS, silent: 1 }, 'retrySilent'],
  ['a silent provider is asked again only once', { silent: 1, attempt: 2 }, 'retryOrEnd'],
  ['too few silent providers are not asked again', { bids: 1, silent: 1, fewestNodes: 3 }, 'retryOrEnd'],
  ['requirements are relaxed before a split', { ...FALLBACKS, splitsBeforeQueueing: true }, 'relax'],
  ['a split is the last fallback', { maySplit: true }, 'split'],
  ['a busy provider that fits rules out the fallbacks', { ...FALLBACKS, busy: 1 }, 'retryOrEnd'],
  [
    'a fallback that starts now comes before a closed provider',
    { ...FALLBACKS, ...BUSY, hasOpenFallback: true },
    'relaxWhileClosed'
  ],
  [
    'a job that cannot wait for a busy provider takes an alternative',
    { busy: 1, mayTakeAlternative: true },
    'takeAlternative'
  ],
  ['there is no queue without a busy provider', { bids: 1, mayWait: true }, 'retryOrEnd']
]

for (const [title, facts, first] of CASES)
  test(title, (t) => {
    const steps = noGangSteps({ ...NOBODY, ...facts })
    t.is(
      steps.find((step) => !['waitForPools', 'clearWaiting'].includes(step)),
      first
    )
  })

test('pools come first, except for a split, and a queued job keeps its reason for waiting', (t) => {
  t.deepEqual(noGangSteps({ ...NOBODY, ...BUSY }), ['waitForPools', 'queue', 'clearWaiting', 'retryOrEnd'])
  t.deepEqual(noGangSteps({ ...NOBODY, isSplit: true }), ['clearWaiting', 'retryOrEnd'])
})
