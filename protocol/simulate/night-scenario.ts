/** Scenarios in which a requester with an 8-hour job is away for 14 hours overnight. */
import { jobIdOf } from '../job-id.ts'
import type { JobSpec } from '../job-spec.ts'
import type { Hash } from '../messages/envelope.ts'
import type { PeerId } from '../messages/messages.ts'
import { createRng, type Rng } from '../rng.ts'
import { NO_FAULTS } from './network.ts'
import {
  type FaultPlan,
  gangSpec,
  type JobPlan,
  type NodePlan,
  pick,
  providerSettings,
  type Scenario
} from './scenario.ts'

export const ABSENCES = ['offline', 'suspended', 'shut down'] as const
export const LAPTOP = 'laptop'
const RIVAL = 'rival'

export interface NightOptions {
  hash: Hash
  areFriends: boolean
  /**
   * The length of a simulated hour. A shorter one makes a run cheaper. The protocol's timeouts do not shrink with it.
   */
  hourMs: number
}

/**
 * Generates a random scenario. The first job is submitted at any time of the 10 waking hours, with a time limit of 12
 * hours. One job in four needs two providers. In half of the scenarios, another requester asks for a GPU during the
 * night.
 */
export function drawNight(seed: number, options: NightOptions): Scenario {
  const { hash, hourMs } = options
  const rng = createRng(seed)
  const providers = rng.below(4) === 0 ? ['p0', 'p1'] : ['p0']
  const leavesAtMs = 10_000 + rng.below(10 * hourMs)
  const nightMs = 14 * hourMs
  const baseSpec = gangSpec(providers.length, [String(8 * hourMs), '0'])
  const spec = {
    ...baseSpec,
    needs: { ...baseSpec.needs, termMs: 12 * hourMs },
    outlastsSilence: true
  }
  const jobs = [jobOf(hash, LAPTOP, 100, spec)]
  if (rng.below(2) === 0) jobs.push(rivalJob(hash, leavesAtMs + rng.below(nightMs)))
  return {
    seed,
    nodes: [...providers, LAPTOP, RIVAL].map((self) => drawNode(rng, self, providers, options)),
    jobs,
    network: NO_FAULTS,
    faults: drawAbsence(rng, pick(rng, [...ABSENCES]), leavesAtMs, nightMs),
    healAtMs: leavesAtMs + nightMs + MAX_RECONNECT_MS
  }
}

export function rivalJob(hash: Hash, atMs: number): JobPlan {
  return jobOf(hash, RIVAL, atMs, gangSpec(1, ['5000', '0']))
}

/** After the night, the laptop needs up to this long to reconnect. */
export const MAX_RECONNECT_MS = 120_000

export function drawAbsence(rng: Rng, kind: (typeof ABSENCES)[number], atMs: number, forMs: number): FaultPlan[] {
  const offlineMs = rng.below(MAX_RECONNECT_MS)
  if (kind === 'suspended')
    return [{ type: 'suspend', atMs, peer: LAPTOP, forMs, offlineMs, countsSleep: rng.below(2) === 0 }]
  const others = ['p0', 'p1', RIVAL]
  const cuts: FaultPlan[] = [
    { type: 'cut', atMs, from: [LAPTOP], to: others, forMs: forMs + offlineMs },
    { type: 'cut', atMs, from: others, to: [LAPTOP], forMs: forMs + offlineMs }
  ]
  return kind === 'offline' ? cuts : [...cuts, { type: 'crash', atMs, peer: LAPTOP, downMs: forMs }]
}

function jobOf(hash: Hash, requester: PeerId, atMs: number, spec: JobSpec): JobPlan {
  const trace = 'night'
  return { atMs, requester, job: jobIdOf(hash, requester, trace), trace, spec, stopAtMs: undefined, mayEndEarly: true }
}

function drawNode(rng: Rng, self: PeerId, providers: PeerId[], options: NightOptions): NodePlan {
  const friends = options.areFriends ? [...providers, LAPTOP, RIVAL].filter((peer) => peer !== self) : []
  return {
    self,
    settings: {
      ...providerSettings(self, providers.includes(self)),
      friends
    },
    contacts: { mine: [self], friends: Object.fromEntries(friends.map((peer) => [peer, peer])), banned: [] },
    skewMs: rng.below(20_000) - 10_000,
    driftPpm: rng.below(400) - 200
  }
}
