/**
 * Detects whether a training run is network-bound, and formats the warning. Ranks also wait for stragglers, so only the
 * shortest wait among them is attributed to the network.
 */
import { duration } from '../text/duration.ts'
import type { StepPeriod, StepTimes } from './step-times.ts'

/** Shorter waits also occur on fast links, while connections are set up. */
const MIN_WAIT_MS = 15_000
/** Processes that all wait and send less than this (80 kbit/s) are deadlocked or disconnected. */
const MIN_BYTES_PER_MS = 10

const ADVICE: Readonly<Record<Exclude<StepTimes['strategy'], 'pipeline'>, string>> = {
  ddp: 'Try --sync compressed, or --sync local for LoRA and fine-tuning',
  compressed: 'Try --sync local for LoRA and fine-tuning, or gradient accumulation',
  local: 'Try gradient accumulation, fewer trainable parameters, or fewer collectives in the script',
  other: 'No flag helps FSDP, ZeRO or other training without plain DDP: prefer one provider with enough GPUs'
}

export function mostlyWaits({ waitMs, computeMs }: StepPeriod): boolean {
  return waitMs >= MIN_WAIT_MS && waitMs > computeMs
}

/** The warning based on finished steps, or undefined if they are not network-bound. */
export function slowStepsWarning(timesByRank: readonly StepTimes[], providers: number): string | undefined {
  const strategy = timesByRank[0]?.strategy
  const periods = timesByRank.map(({ recent }) => recent)
  // Pipeline-parallel stages wait for each other on any network.
  if (strategy === undefined || strategy === 'pipeline') return undefined
  if (!periods.every((period) => period.steps > 0 && mostlyWaits(period))) return undefined
  const perStep = (metric: (period: StepPeriod) => number): number[] =>
    periods.map((period) => metric(period) / period.steps)
  const waitMs = Math.min(...perStep((period) => period.waitMs))
  const stepMs = Math.min(...perStep((period) => period.waitMs + period.computeMs))
  const sentBytes = Math.max(...perStep((period) => period.sentBytes))
  // A step that spans an outage says nothing about the link's speed.
  if (waitMs >= MIN_WAIT_MS && sentBytes / waitMs < MIN_BYTES_PER_MS) return undefined
  const sent = megabytes(sentBytes)
  const singleProviderMs = providers * Math.min(...perStep((period) => period.computeMs))
  const verdict = singleProviderMs < stepMs ? 'be faster' : 'still be slower'
  // Sharded training on GPUs also computes during its collectives, so its compute time is a lower bound.
  const singleProviderText =
    strategy === 'other'
      ? `One provider would ${singleProviderMs < stepMs ? 'probably be faster, if the model fits' : verdict}`
      : `One provider would ${verdict}: about ${duration(singleProviderMs)} for the same samples`
  const measurements = `each step sends ${sent} and waits ${duration(waitMs)} of ${duration(stepMs)}`
  return `training mostly waits for the network: ${measurements}. ${singleProviderText}. ${ADVICE[strategy]}`
}

/**
 * The warning about a step or an initial broadcast that is still in progress, or undefined if it is not network-bound.
 */
export function longWaitWarning(timesByRank: readonly StepTimes[], providers: number): string | undefined {
  const [first] = timesByRank
  if (first === undefined || first.strategy === 'pipeline') return undefined
  if (!timesByRank.every(({ current }) => mostlyWaits(current))) return undefined
  const waitMs = Math.min(...timesByRank.map(({ current }) => current.waitMs))
  const sentBytes = Math.max(...timesByRank.map(({ current }) => current.sentBytes))
  const bytesPerMs = sentBytes / waitMs
  if (bytesPerMs < MIN_BYTES_PER_MS) return undefined
  const subject = timesByRank.some(({ isStarting }) => isStarting)
    ? "DDP's first broadcast of the model"
    : 'the current step'
  const rate = `${Number((bytesPerMs / 125).toPrecision(2))} Mbit/s`
  const measurements = `${subject} has waited ${duration(waitMs)} for the network so far, and sent ${megabytes(sentBytes)} (${rate})`
  if (first.strategy === 'other') return `${measurements}. ${ADVICE.other}`
  // With --sync, this may be a single exchange of weights, which says nothing about the steps.
  if (first.strategy !== 'ddp') return first.isStarting ? measurements : `${measurements}. ${ADVICE[first.strategy]}`
  // A ring all-reduce sends the gradients 2 (N - 1) / N times.
  const exchangeMs = (2 * (1 - 1 / first.world) * first.gradientBytes) / bytesPerMs
  const forecast = `At this rate, exchanging ${megabytes(first.gradientBytes)} of gradients takes about ${duration(exchangeMs)} per step`
  const singleProviderText = `one provider is faster unless a step computes for over ${duration(exchangeMs / (providers - 1))}`
  return `${measurements}. ${forecast}, so ${singleProviderText}. ${ADVICE.ddp}`
}

function megabytes(bytes: number): string {
  return `${Number((bytes / 1e6).toPrecision(3))} MB`
}
