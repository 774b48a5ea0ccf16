/** How fast GPUs are by their makers' data sheets. It is what counts until runs have shown more. */
import { gpuClass } from '../fit/gpu-models.ts'
import { ln } from '../math.ts'

/**
 * Single-precision TFLOPS and memory bandwidth in GB/s, of the fastest form that is sold. Few programs are limited by one
 * of the two alone, so their geometric mean is the speed.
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

/** The speed that has the value 1. It also stands for GPUs that are not listed, and for processors. */
const REFERENCE = 'v100'

const LOG_SPEEDS: ReadonlyMap<string, number> = new Map(
  Object.entries(DATA_SHEETS).map(([model, sheet]) => [
    model,
    meanLog(sheet) - meanLog(DATA_SHEETS[REFERENCE] ?? sheet)
  ])
)

/** The natural logarithm of a GPU's speed. 0 for a model that is not listed. */
export function publishedLogSpeed(model: string): number {
  return LOG_SPEEDS.get(model) ?? LOG_SPEEDS.get(gpuClass(model)) ?? 0
}

/** What the data sheet says of a GPU with 32-bit numbers. Undefined for a model that is not listed. */
export function publishedTeraflops(model: string): number | undefined {
  return (DATA_SHEETS[model] ?? DATA_SHEETS[gpuClass(model)])?.[0]
}

function meanLog([teraflops, gigabytesPerSecond]: readonly [number, number]): number {
  return (ln(teraflops) + ln(gigabytesPerSecond)) / 2
}
