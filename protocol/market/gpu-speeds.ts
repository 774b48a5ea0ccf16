/** GPU speeds from vendor data sheets, used as a prior until runs have been measured. */
import { gpuClass } from '../fit/gpu-models.ts'
import { ln } from '../math.ts'

/**
 * FP32 TFLOPS and memory bandwidth in GB/s of each model's fastest variant. Few programs are bound by only one of the
 * two, so the speed is their geometric mean.
 */
const DATA_SHEETS: Readonly<Record<string, readonly [teraflops: number, gigabytesPerSecond: number]>> = Object.freeze({
  k80: [4.1, 240],
  p100: [10.6, 732],
  v100: [15.7, 900],
  t4: [8.1, 320],
  a2: [4.5, 200],
  a10: [31.2, 600],
  a10g: [31.2, 600],
  a16: [4.5, 200],
  a30: [10.3, 933],
  a40: [37.4, 696],
  a6000: [38.7, 768],
  a100: [19.5, 2039],
  l4: [30.3, 300],
  l40: [90.5, 864],
  l40s: [91.6, 864],
  rtx6000ada: [91.1, 960],
  h20: [44, 4000],
  h100: [67, 3350],
  gh200: [67, 4900],
  h200: [67, 4800],
  b200: [80, 8000],
  gb200: [80, 8000],
  b300: [80, 8000],
  gb300: [80, 8000],
  rtxpro6000: [125, 1792],
  rtx2080ti: [13.4, 616],
  rtx3060: [12.7, 360],
  rtx3080: [29.8, 760],
  rtx3090: [35.6, 936],
  rtx4060: [15.1, 272],
  rtx4070: [29.1, 504],
  rtx4080: [48.7, 717],
  rtx4090: [82.6, 1008],
  rtx5090: [104.8, 1792],
  gb10: [31, 273],
  mi300x: [163.4, 5300]
})

/** The reference GPU, whose speed is 1. Unlisted GPUs and CPUs are assumed to have this speed too. */
const REFERENCE = 'v100'

const LOG_SPEEDS: ReadonlyMap<string, number> = new Map(
  Object.entries(DATA_SHEETS).map(([model, sheet]) => [
    model,
    meanLog(sheet) - meanLog(DATA_SHEETS[REFERENCE] ?? sheet)
  ])
)

/** A GPU's memory bandwidth. */
export function memoryBytesPerMs(model: string): number {
  const listed = [model, gpuClass(model)].find((name) => LOG_SPEEDS.has(name)) ?? REFERENCE
  return (DATA_SHEETS[listed]?.[1] ?? 0) * 1e6
}

/** The natural logarithm of a GPU's speed. 0 for a model that is not listed. */
export function publishedLogSpeed(model: string): number {
  return LOG_SPEEDS.get(model) ?? LOG_SPEEDS.get(gpuClass(model)) ?? 0
}

/** A GPU's published FP32 TFLOPS. Undefined for an unlisted model. */
export function publishedTeraflops(model: string): number | undefined {
  return (DATA_SHEETS[model] ?? DATA_SHEETS[gpuClass(model)])?.[0]
}

function meanLog([teraflops, gigabytesPerSecond]: readonly [number, number]): number {
  return (ln(teraflops) + ln(gigabytesPerSecond)) / 2
}
