/** Advice for a job that found no provider: suggests other GPU models or other regions. */
import { distance } from 'fastest-levenshtein'
import { EndCause, RefusalCode } from '../../../protocol/messages/messages.ts'
import { gpuClass, MARKETED_GPUS } from '../../../protocol/fit/gpu-models.ts'
import { isGpu } from '../../../protocol/fit/units.ts'
import { responseJson, type ApiClient } from '../http/client.ts'
import type { JobView } from '../../jobs/job.ts'
import type { ProviderQueryResult } from '../../jobs/node.ts'
import { plain } from '../format/text.ts'
import { count, listed } from '../format/units.ts'
import type { Submission } from '../submit/job/submission.ts'

/** The largest edit distance that still counts as a typo. */
const MAX_TYPO_DISTANCE = 2

/** Advice for a job that requested GPU models and found no provider. Empty if the models are not the reason. */
export async function gpuAdvice(
  client: ApiClient,
  view: JobView,
  needs: Submission['needs'] | undefined
): Promise<string> {
  const models = needs?.gpus?.models ?? []
  if (needs?.gpus === undefined || models.length === 0) return ''
  if (!isOnlyReason(view, RefusalCode.gpuModel)) return ''
  const anyGpuNeeds = { ...needs, gpus: { ...needs.gpus, models: [], minMemoryGb: 0, maxMemoryGb: 0 } }
  const searchResult = await responseJson(client.providers.search.$post({ json: { needs: anyGpuNeeds } })).catch(
    () => undefined
  )
  return searchResult === undefined ? '' : otherGpus(models, searchResult)
}

/** Lists the available GPU models, and suggests one after a likely typo. Empty if there are none. */
export function otherGpus(
  models: readonly string[],
  {
    providers
  }: { providers: ReadonlyArray<{ advert: Pick<ProviderQueryResult['providers'][number]['advert'], 'units'> }> }
): string {
  const availableModels = new Set(
    providers.flatMap(({ advert }) => advert.units.filter(isGpu).map(({ model }) => gpuClass(model)))
  )
  // A provider that has the model was not asked, which the outcome explains.
  if (availableModels.size === 0 || models.some((model) => availableModels.has(model))) return ''
  const displayName = (model: string): string => plain(model).toUpperCase()
  const knownModels = new Set([...availableModels, ...MARKETED_GPUS.map(({ model }) => model)])
  const suggestions = models.flatMap((model) =>
    knownModels.has(model) ? [] : (nearestModel(model, availableModels) ?? nearestModel(model, knownModels) ?? [])
  )
  const typoHint = suggestions.length === 0 ? '' : `did you mean ${listed(suggestions.map(displayName))}? `
  const names = [...availableModels].sort().map(displayName)
  return `${typoHint}No provider has ${listed(models.map(displayName))}; the ${count(providers.length, 'provider')} with GPUs have ${listed(names)}. Use --gpus 24GB.. to accept any model with that much memory`
}

function nearestModel(name: string, all: Iterable<string>): string | undefined {
  const candidates = [...all].map((each) => ({ each, slips: distance(name, each) })).sort((a, b) => a.slips - b.slips)
  const [best] = candidates
  return best !== undefined && best.slips <= MAX_TYPO_DISTANCE && best.slips < name.length / 2 ? best.each : undefined
}

/** Advice for a job that found no provider in its region. Empty if the region is not the reason. */
export async function regionAdvice(
  client: ApiClient,
  view: JobView,
  needs: Submission['needs'] | undefined
): Promise<string> {
  if (needs === undefined || needs.region === '') return ''
  if (!isOnlyReason(view, RefusalCode.region)) return ''
  const json = { needs: { ...needs, region: '' } }
  const searchResult = await responseJson(client.providers.search.$post({ json })).catch(() => undefined)
  return searchResult === undefined ? '' : otherRegions(needs.region, searchResult)
}

/** Names the regions that do have providers. Empty if there are none anywhere. */
export function otherRegions(
  region: string,
  { providers, seen }: Pick<ProviderQueryResult, 'providers' | 'seen'>
): string {
  const noProviderText = `region ${region} has no provider for this job`
  if (seen === 0) return ''
  if (providers.length === 0)
    return `${noProviderText}, and none of ${count(seen, 'provider')} elsewhere matches; \`swarm providers\` lists them`
  const regions = [...new Set(providers.map(({ advert }) => plain(advert.region)))].filter((name) => name !== '').sort()
  if (regions.includes(region)) return ''
  if (regions.length === 0) return `${noProviderText}; the available ones have no region, so remove --region`
  return `${noProviderText}; there are some in ${regions.join(', ')}; pass one of these to --region, or remove the flag`
}

/**
 * Whether this is the only reason why no provider matched. A provider that refused for another reason, such as a pause
 * or its price, may still have what was requested.
 */
function isOnlyReason({ outcome, funnel, restrictedBy }: JobView, reason: RefusalCode): boolean {
  // `restrictedBy` is set if privacy settings limit the job to certain providers. A search would show such a job's
  // requirements to DHT servers, and find providers that it may not use.
  if (restrictedBy !== undefined) return false
  const { matched, refusals } = funnel
  return outcome?.cause === EndCause.noProvider && matched === 0 && refusals.every(({ code }) => code === reason)
}
