/** The policy for a search whose bids form no gang. `failed-search.ts` gathers the facts and takes the steps. */

export interface SearchFacts {
  /** The numbers of providers that have bid, that fit but are busy, and that have not answered. */
  bids: number
  busy: number
  silent: number
  fewestNodes: number
  attempt: number
  /** Only one provider was asked, after it announced free units. */
  wasCalled: boolean
  arePoolsUnresponsive: boolean
  /** A busy provider is only cleaning up after an earlier job. */
  isSoonFree: boolean
  isSplit: boolean
  /** Providers that fit the unsplit job are busy. */
  isWholeBusy: boolean
  splitsBeforeQueueing: boolean
  maySplit: boolean
  mayWait: boolean
  /** False if a more expensive or silent provider may meet the requirements. */
  mayRelax: boolean
  /** The job has alternatives, and no reason to expect a provider that takes it as it is. */
  mayTakeAlternative: boolean
  /** All providers that fit are closed, and an open one lacks only a version or a feature. */
  hasOpenFallback: boolean
}

/** When each step applies, in order of preference. */
const POLICY = {
  waitForPools: (search) => !search.isSplit,
  askEveryone: (search) => search.wasCalled,
  retryPools: (search) => search.arePoolsUnresponsive,
  relaxWhileClosed: (search) => search.hasOpenFallback && search.mayRelax,
  splitWhileBusy: (search) => search.busy > 0 && !search.isSoonFree && search.splitsBeforeQueueing,
  queueUnsplit: (search) => search.isSplit && search.isWholeBusy,
  queue: (search) => search.busy > 0 && search.mayWait && (!search.isSplit || search.bids + search.busy >= 2),
  clearWaiting: () => true,
  retryAfterCleanup: (search) => search.isSoonFree,
  retrySilent: (search) =>
    search.attempt === 1 && search.silent > 0 && search.bids + search.silent >= search.fewestNodes,
  relax: (search) => search.busy === 0 && search.mayRelax,
  split: (search) => search.busy === 0 && search.maySplit,
  takeAlternative: (search) => (search.busy === 0 || !search.mayWait) && search.mayTakeAlternative,
  retryOrEnd: () => true
} satisfies Record<string, (facts: SearchFacts) => boolean>

export type NoGangStep = keyof typeof POLICY

/** The steps to try, until one of them ends the attempt. */
export function noGangSteps(facts: SearchFacts): NoGangStep[] {
  return (Object.keys(POLICY) as NoGangStep[]).filter((step) => POLICY[step](facts))
}
