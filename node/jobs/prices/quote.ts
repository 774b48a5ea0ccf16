/** The prices of a job that starts later, as its providers state them now. */
import { memberMemoryGb, type Split } from '../../../protocol/fit/split.ts'
import type { AudienceRule } from '../../../protocol/job-spec.ts'
import { type PeerId, PLAIN_PROGRAM, type Requirements } from '../../../protocol/messages/messages.ts'
import type { PriceRange } from '../../../protocol/payment/prices.ts'
import { audienceOf, isInAudience } from '../../../protocol/requester/audience.ts'
import { payingNeeds } from '../../../protocol/requester/payment/allowance.ts'
import { type Answer, answeredPrices } from '../../../protocol/requester/payment/prices.ts'
import { SPLIT_RULE } from '../../../protocol/requester/split.ts'
import type { RequesterState } from '../../../protocol/requester/state.ts'
import { isolationOf } from '../fields/isolation.ts'
import type { PriceInquiries } from './inquiries.ts'

export interface QuotedJob {
  needs: Omit<Requirements, 'archiveBytes' | 'requirements' | 'dataBytes' | 'image'>
  command: string[]
  split?: Split | undefined
}

export interface QuoteOptions {
  inquiries: Pick<PriceInquiries, 'ask'>
  state: RequesterState
  /** The job's own rules. A provider that they name may send a statement. */
  only: AudienceRule[]
  /** The only peers that may see its requirements. Undefined: anyone. */
  audience: readonly PeerId[] | undefined
}

/** Packages and files are left out of the question, so a provider may count that will not take the job. */
export async function quote(job: QuotedJob, { inquiries, state, only, audience }: QuoteOptions): Promise<PriceRange[]> {
  const { contacts } = state
  const isolation = isolationOf({ ...job, env: {} })
  const whole: Requirements = { ...PLAIN_PROGRAM, ...job.needs, isolation, ray: '', archiveBytes: 0 }
  const ask = async (needs: Requirements, peers: readonly PeerId[] | undefined): Promise<Answer[]> =>
    await inquiries.ask(payingNeeds({ state }, { spec: { needs } }), peers)

  const asking = [ask(whole, audience)]
  let least = whole
  if (job.split !== undefined && whole.gpus !== undefined) {
    least = { ...whole, gpus: { ...whole.gpus, minMemoryGb: memberMemoryGb(job.split) } }
    const friends = audienceOf(contacts, [SPLIT_RULE]) ?? []
    asking.push(ask(least, audience?.filter((peer) => friends.includes(peer)) ?? friends))
  }
  const answers = (await Promise.all(asking)).flat().filter(({ peer }) => isInAudience(contacts, undefined, peer))
  return answeredPrices({ state }, { spec: { needs: least, only } }, answers)
}
