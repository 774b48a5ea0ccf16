/** Describes a model that is split over several providers. */
import type { ReplicaView } from '../../workloads/base/replicas/plan.ts'
import { plain } from './text.ts'
import { listed } from './units.ts'

export const RPC_RISK_WARNING =
  "The engine's RPC has no authentication, so each provider can run code in the others' sandboxes; add --only friends"

type SplitView = Pick<ReplicaView, 'providers' | 'layers' | 'tokenRate' | 'strangers'>

export function splitLines({ providers, layers = [], tokenRate, strangers = [] }: SplitView): string[] {
  const stages = layers.map((count, rank) => `${count} on ${plain(providers[rank] ?? '')}`)
  return [
    ...(stages.length === 0 ? [] : [`the model is split by layers: ${stages.join(', ')}`]),
    ...(tokenRate === undefined ? [] : [rateLine(tokenRate)]),
    ...(strangers.length === 0 ? [] : [strangersLine(strangers)])
  ]
}

function rateLine({ tokensPerSecond, rttMs, isMeasured }: NonNullable<SplitView['tokenRate']>): string {
  const trips = `round trips of ${listed(rttMs.map((ms) => String(Math.ceil(ms))))} ms`
  return `expect about ${tokensPerSecond} tokens/s per request, ${isMeasured ? `with measured ${trips}` : `assuming ${trips}`}`
}

function strangersLine(names: readonly string[]): string {
  return `warning: this split includes providers that are not your friends (${listed(names.map(plain))}). ${RPC_RISK_WARNING}`
}
