/** Current price quotes for a job that starts later. */
import { memberMemoryGb, type Split } from '../../../protocol/fit/split.ts'
import type { AudienceRule } from '../../../protocol/job-spec.ts'
import { overLimitText } from '../../../protocol/market/refusal-words.ts'
import { type PeerId, PLAIN_PROGRAM, type Requirements } from '../../../protocol/messages/messages.ts'
import type { PriceRange } from '../../../protocol/payment/prices.ts'
import { audienceOf, isInAudience } from '../../../protocol/requester/audience.ts'
import { payingNeeds } from '../../../protocol/requester/payment/allowance.ts'
import { type Answer, answeredPrices } from '../../../protocol/requester/payment/prices.ts'
import { SPLIT_RULE } from '../../../protocol/requester/split.ts'
import type { RequesterState } from '../../../protocol/requester/state.ts'
import { NodeError, NodeErrorCode } from '../../core/errors.ts'
import { isolationOf } from '../fields/isolation.ts'
import type { PriceInquiries } from './inquiries.ts'

export interface QuotedJob {
  needs: Omit<Requirements, 'archiveBytes' | 'requirements' | 'dataBytes' | 'image'>
  command: string[]
  /** Set if the job's model may be split across several providers. */
  split?: Split | undefined
}

export interface QuoteOptions {
  inquiries: Pick<PriceInquiries, 'ask'>
  state: RequesterState
  /** The job's own `--only` rules. A provider that they name may bill by monthly statement. */
  only: AudienceRule[]
  /** The only peers that may see its requirements. Undefined: anyone. */
  audience: readonly PeerId[] | undefined
}

/**
 * Returns the price ranges of the matching providers. The inquiry omits packages and files, so the quote may include a
 * provider that will not accept the job.
 * @throws NodeError overLimit
 */
export async function quote(job: QuotedJob, { inquiries, state, only, audience }: QuoteOptions): Promise<PriceRange[]> {
  const { contacts } = state
  const isolation = isolationOf({ ...job, env: {} })
  const fullNeeds: Requirements = { ...PLAIN_PROGRAM, ...job.needs, isolation, ray: '', archiveBytes: 0 }
  const inquire = async (needs: Requirements, peers: readonly PeerId[] | undefined): Promise<Answer[]> =>
    await inquiries.ask(payingNeeds({ state }, { spec: { needs } }), peers)

  const pending = [inquire(fullNeeds, audience)]
  let minNeeds = fullNeeds
  if (job.split !== undefined && fullNeeds.gpus !== undefined) {
    minNeeds = { ...fullNeeds, gpus: { ...fullNeeds.gpus, minMemoryGb: memberMemoryGb(job.split) } }
    const friends = audienceOf(contacts, [SPLIT_RULE]) ?? []
    pending.push(inquire(minNeeds, audience?.filter((peer) => friends.includes(peer)) ?? friends))
  }
  const responses = (await Promise.all(pending)).flat().filter(({ peer }) => isInAudience(contacts, undefined, peer))
  const prices = answeredPrices({ state }, { spec: { needs: minNeeds, only } }, responses)
  // Every provider that fits states a price, even if it is busy or closed.
  if (prices.length === 0) refuseOverLimit(responses, audience?.filter((peer) => contacts.mine.includes(peer)) ?? [])
  return prices
}

/** @param own the user's machines that were asked. She has no limits there, so a silent one may still fit. */
function refuseOverLimit(answers: readonly Answer[], own: readonly PeerId[]): void {
  if (own.some((machine) => !answers.some(({ peer }) => peer === machine))) return
  const text = answers.map(({ body }) => body.type === 'refusal' && overLimitText(body.code, body)).find(Boolean)
  if (text) throw new NodeError(NodeErrorCode.overLimit, text)
}
