/**
 * Decides whether a training run mostly waits for the network, and words the warning. Processes also wait for a slower
 * one, so only the shortest wait among all of them is due to the network.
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

/** The warning about finished steps, if one is due. */
export function slowStepsWarning(all: readonly StepTimes[], providers: number): string | undefined {
  const strategy = all[0]?.strategy
  const periods = all.map(({ recent }) => recent)
  // The stages of a pipeline wait for each other in turn, on any network.
  if (strategy === undefined || strategy === 'pipeline') return undefined
  if (!periods.every((period) => period.steps > 0 && mostlyWaits(period))) return undefined
  const perStep = (of: (period: StepPeriod) => number): number[] => periods.map((period) => of(period) / period.steps)
  const waitMs = Math.min(...perStep((period) => period.waitMs))
  const stepMs = Math.min(...perStep((period) => period.waitMs + period.computeMs))
  const sent = megabytes(Math.max(...perStep((period) => period.sentBytes)))
  const aloneMs = providers * Math.min(...perStep((period) => period.computeMs))
  const verdict = aloneMs < stepMs ? 'be faster' : 'still be slower'
  // Sharded training on GPUs also computes during its collectives, so its compute time is a lower bound.
  const alone =
    strategy === 'other'
      ? `One provider would ${aloneMs < stepMs ? 'probably be faster, if the model fits' : verdict}`
      : `One provider would ${verdict}: about ${duration(aloneMs)} for the same samples`
  const numbers = `each step sends ${sent} and waits ${duration(waitMs)} of ${duration(stepMs)}`
  return `training mostly waits for the network: ${numbers}. ${alone}. ${ADVICE[strategy]}`
}

/** The warning about a step or a first broadcast that has not finished, if one is due. */
export function longWaitWarning(all: readonly StepTimes[], providers: number): string | undefined {
  const [first] = all
  if (first === undefined || first.strategy === 'pipeline') return undefined
  if (!all.every(({ current }) => mostlyWaits(current))) return undefined
  const waitMs = Math.min(...all.map(({ current }) => current.waitMs))
  const sentBytes = Math.max(...all.map(({ current }) => current.sentBytes))
  const bytesPerMs = sentBytes / waitMs
  if (bytesPerMs < MIN_BYTES_PER_MS) return undefined
  const what = all.some(({ isStarting }) => isStarting) ? "DDP's first broadcast of the model" : 'the current step'
  const rate = `${Number((bytesPerMs / 125).toPrecision(2))} Mbit/s`
  const numbers = `${what} has waited ${duration(waitMs)} for the network so far, and sent ${megabytes(sentBytes)} (${rate})`
  if (first.strategy === 'other') return `${numbers}. ${ADVICE.other}`
  // With --sync, this may be a single exchange of weights, which says nothing about the steps.
  if (first.strategy !== 'ddp') return first.isStarting ? numbers : `${numbers}. ${ADVICE[first.strategy]}`
  // A ring all-reduce sends the gradients 2 (N - 1) / N times.
  const exchangeMs = (2 * (1 - 1 / first.world) * first.gradientBytes) / bytesPerMs
  const forecast = `At this rate, exchanging ${megabytes(first.gradientBytes)} of gradients takes about ${duration(exchangeMs)} per step`
  const alone = `one provider is faster unless a step computes for over ${duration(exchangeMs / (providers - 1))}`
  return `${numbers}. ${forecast}, so ${alone}. ${ADVICE.ddp}`
}

function megabytes(bytes: number): string {
  return `${Number((bytes / 1e6).toPrecision(3))} MB`
}
