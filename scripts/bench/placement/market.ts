/**
 * A small market in virtual time, for evaluating bid rankers. Each provider has one GPU and no queue, as in Swarm, and
 * requesters rank bids with the production code. Unlike the full simulator, it omits messages, failures and multi-node
 * jobs, and is a thousand times faster.
 */
import { hash } from 'node:crypto'
import { exp, ln } from '../../../protocol/math.ts'
import type { ReceivedBid } from '../../../protocol/market/bid.ts'
import { publishedLogSpeed } from '../../../protocol/market/gpu-speeds.ts'
import { createCompletionRanker, type RankedBid } from '../../../protocol/market/ranker.ts'
import { learnSpeeds, type SeenRun, type Speeds } from '../../../protocol/market/speeds.ts'
import { PLAIN_PROGRAM, type Requirements, type Signed, type SpeedNote } from '../../../protocol/messages/messages.ts'
import { notesFor, mergeSpeedNotes } from '../../../protocol/provider/speed-notes.ts'
import { SWARM_VERSION } from '../../../testnet/sim/machines/version.ts'
import { Purpose, Stream } from '../../../testnet/sim/math/random.ts'
import { TrueSpeeds } from '../../../testnet/sim/workload/true-speeds.ts'

/**
 * What requesters know about speeds: `nothing`, GPU data sheets (`published`), their own runs (`own`), other
 * requesters' runs too (`shared`), or the true speeds (`truth`).
 */
export type Knowledge = 'nothing' | 'published' | 'own' | 'shared' | 'truth'

export interface MarketOptions {
  seed: number
  knows: Knowledge
  /** The fraction of providers that would be busy if jobs were placed at random. */
  load: number
  /** The fraction of providers that present fake runs in which they are three times as fast. */
  liars?: number
  /** Whether all GPUs are the same model. */
  equal?: boolean
  jobs?: number
}

export interface MarketResult {
  /** Mean time from the submission to the end of a job. */
  meanMs: number
  gpuMs: number
  /** The number of jobs whose run time fell within the predicted 90% interval. */
  held: number
  /** The number of jobs that had a predicted run time. */
  expected: number
}

const PROVIDERS = 60
const REQUESTERS = 40
const FAMILIES = 26
/** A requester stops collecting after this many bids (`ENOUGH_BIDS` in protocol/limits.ts). */
const MAX_BIDS = 10
/** GPU models. `part` is the fraction of providers that have each. */
const MODELS = [
  { model: 'k80', part: 0.35 },
  { model: 'p100', part: 0.4 },
  { model: 'v100', part: 0.25 }
] as const
const MEAN_JOB_MS = 3_600_000
/**
 * Log-normal sigmas, in order: job length across programs, job length across runs of one program, the measured step
 * rate, and the duration that users declare.
 */
const LENGTH_SPREAD = 1.2
const RUN_SPREAD = 0.15
const STEP_SPREAD = 0.1
const DECLARED_SPREAD = 0.3
/** Steps per second at speed 1. */
const BASE_STEPS_PER_SECOND = 10
/** The factor by which dishonest providers exaggerate their speed. */
const LIE_FACTOR = 3
/** The maximum number of speed notes (measurements of past runs) in a bid. */
const FAKE_NOTES_PER_BID = 4

interface Provider {
  name: string
  model: string
  number: number
  isLiar: boolean
  freeAt: number
  notes: Array<Signed<SpeedNote>>
}

interface Job {
  requester: number
  /** The index of its program family: programs that perform alike on each GPU model. */
  family: number
  at: number
  /** The job's run time on an average provider's V100. */
  workMs: number
  declaredMs: number
}

const VERSIONS = { swarm: SWARM_VERSION, ray: '2.60.0', python: '3.11.2', arch: 'x64' }
export const ranker = createCompletionRanker((data) => hash('sha256', data, 'buffer'))

export function runMarket({ seed, knows, load, liars = 0, equal = false, jobs = 2_000 }: MarketOptions): MarketResult {
  const stream = new Stream(seed, Purpose.topology)
  const providers = Array.from({ length: PROVIDERS }, (_, at): Provider => {
    const model = equal ? 'v100' : drawModel(stream)
    return { name: `p${at}`, number: at, model, isLiar: stream.uniform() < liars, freeAt: 0, notes: [] }
  })
  const models = providers.map(({ model }) => model)
  const truth = new TrueSpeeds({ families: FAMILIES, providerSpread: equal ? 0 : 0.3 }, models, stream)
  const exactSpeeds = knows === 'truth' ? trueSpeeds(truth, models) : undefined
  const runsByRequester = Array.from({ length: REQUESTERS }, (): SeenRun[] => [])
  const noise = new Stream(seed, Purpose.probe)
  const result = { meanMs: 0, gpuMs: 0, held: 0, expected: 0 }
  const workload = drawJobs(truth, seed, load, jobs)
  let measuredJobs = 0
  for (const [number, job] of workload.entries()) {
    // If all providers are busy, the job waits for the first one to become free.
    const firstFree = Math.min(...providers.map(({ freeAt }) => freeAt))
    const at = Math.max(job.at, firstFree)
    const freeProviders = noise.shuffle(providers.filter(({ freeAt }) => freeAt <= at)).slice(0, MAX_BIDS)
    const family = `family-${job.family}`
    const bids = freeProviders.map((provider) => bidOf(provider, knows === 'nothing'))
    const needs = needsOf(family, job.declaredMs)
    const history = runsByRequester[job.requester] as SeenRun[]
    const requesterId = `r${job.requester}`
    const runsReportedBy = (provider: Provider): SeenRun[] =>
      provider.isLiar
        ? fakeRunsOf(provider, family, truth.of(job.family, provider.number))
        : notesFor(provider.notes, requesterId, family).map(({ from, body: { type: _, ...run } }) => ({
            ...run,
            by: from
          }))
    const knownRuns =
      knows === 'shared' ? [...history, ...freeProviders.flatMap(runsReportedBy)] : knows === 'own' ? history : []
    const speeds = exactSpeeds ?? learnSpeeds(knownRuns)
    const [best] = ranker.rank(bids, needs, `j-${number}`, { speeds })
    const chosen = freeProviders.find(({ name }) => name === best?.peer) as Provider
    const speed = truth.of(job.family, chosen.number)
    const runMs = job.workMs / speed
    chosen.freeAt = at + runMs
    const stepsPerSecond = BASE_STEPS_PER_SECOND * speed * exp(STEP_SPREAD * noise.normal())
    const rate = { provider: chosen.name, family, gpu: chosen.model, gpus: 1, stepsPerSecond }
    // The result is recorded early, when the run starts. With many requesters, that makes no difference.
    history.push({ ...rate, runMs, ...predictionError(best, runMs, speeds.spread) })
    const note: Signed<SpeedNote> = {
      from: requesterId,
      issuedAt: number,
      expiresAt: number,
      body: { type: 'speedNote', ...rate }
    }
    chosen.notes = mergeSpeedNotes(chosen.notes, [note])
    if (number < jobs / 5) continue
    measuredJobs++
    result.meanMs += at + runMs - job.at
    result.gpuMs += runMs
    if (best?.expected === undefined) continue
    result.expected++
    if (runMs >= best.expected.leastMs && runMs <= best.expected.mostMs) result.held++
  }
  result.meanMs /= measuredJobs
  return result
}

/** Returns `surprise`: how far the run time was from the prediction, in standard deviations on a log scale. */
function predictionError(best: RankedBid | undefined, runMs: number, spread: number): { surprise?: number } {
  if (best?.expected === undefined) return {}
  const { ms, mostMs } = best.expected
  return { surprise: ln(runMs / ms) / (ln(mostMs / ms) / spread) }
}

function drawModel(stream: Stream): string {
  let left = stream.uniform()
  return (MODELS.find(({ part }) => (left -= part) <= 0) ?? MODELS[0]).model
}

/** Generates a seed's jobs, which are the same for every ranker. */
function drawJobs(truth: TrueSpeeds, seed: number, load: number, count: number): Job[] {
  const stream = new Stream(seed, Purpose.workload)
  const nodes = Array.from({ length: PROVIDERS }, (_, node) => node)
  const slowness = Array.from({ length: FAMILIES }, (_, family) =>
    nodes.reduce((sum, node) => sum + 1 / truth.of(family, node) / PROVIDERS, 0)
  )
  const lengths = Array.from(
    { length: REQUESTERS * FAMILIES },
    () => MEAN_JOB_MS * exp(LENGTH_SPREAD * stream.normal() - LENGTH_SPREAD ** 2 / 2)
  )
  const jobsWithGaps = Array.from({ length: count }, () => {
    const requester = stream.below(REQUESTERS)
    const family = stream.below(FAMILIES)
    const workMs = (lengths[requester * FAMILIES + family] as number) * exp(RUN_SPREAD * stream.normal())
    const declaredMs = requester % 2 === 0 ? 0 : Math.round(workMs * exp(DECLARED_SPREAD * stream.normal()))
    return { requester, family, at: stream.exponential(), workMs, declaredMs }
  })
  const busyMs = jobsWithGaps.reduce((sum, { family, workMs }) => sum + workMs * (slowness[family] as number), 0)
  const meanArrivalGapMs = busyMs / count / load / PROVIDERS
  let at = 0
  return jobsWithGaps.map((job) => ({ ...job, at: (at += job.at * meanArrivalGapMs) }))
}

/** The worst-case attack: speed notes from invented requesters, all about the requested program family. */
function fakeRunsOf({ name, model }: Provider, family: string, speed: number): SeenRun[] {
  const lie = {
    family,
    gpu: model,
    gpus: 1,
    provider: name,
    stepsPerSecond: LIE_FACTOR * BASE_STEPS_PER_SECOND * speed
  }
  return Array.from({ length: FAKE_NOTES_PER_BID }, (_, at) => ({ ...lie, by: `${name}-${at}` }))
}

/** Builds a provider's bid. `isBlind` hides the GPU model from the requester. */
export function bidOf({ name, model }: Pick<Provider, 'name' | 'model'>, isBlind = false): ReceivedBid {
  const unit = {
    unit: 'GPU-0',
    model: isBlind ? '' : model,
    vramMib: 16_384,
    memoryGb: 16,
    claimed: false,
    cpus: 8,
    memoryMib: 65_536
  }
  return {
    peer: name,
    atMonoMs: 0,
    bid: {
      type: 'bid',
      job: '',
      attempt: 1,
      units: [unit],
      priceMicroPerGpuHour: 1_000_000,
      startWaitMs: 0,
      transferBytesPerSecond: 10_000_000,
      validMs: 30_000,
      name,
      region: '',
      versions: VERSIONS,
      addrs: []
    }
  }
}

/** The requirements of a job in a program family. A `durationMs` of 0 means that the user declared no duration. */
export function needsOf(family: string, durationMs: number): Requirements {
  return {
    ...PLAIN_PROGRAM,
    family,
    nodes: 1,
    minNodes: 0,
    gpus: { models: [], minMemoryGb: 0, maxMemoryGb: 0, count: 1 },
    cpus: 1,
    memoryMib: 512,
    region: '',
    maxPriceMicroPerGpuHour: 0,
    acceptClaimed: false,
    archiveBytes: 100_000,
    durationMs,
    termMs: 86_400_000,
    ray: '',
    python: ''
  }
}

function trueSpeeds(truth: TrueSpeeds, models: readonly string[]): Speeds {
  const pairs = truth.families.flatMap((family, at) =>
    [...new Set(models)].map(
      (model) =>
        [`${family}/${model}`, { log: truth.programLog(at, model) - publishedLogSpeed(model), variance: 0 }] as const
    )
  )
  const providers = models.map((_, node) => [`p${node}`, { log: truth.providerLog(node), variance: 0 }] as const)
  return { programs: new Map(pairs), providers: new Map(providers), work: new Map(), spread: 1.645 }
}
