/**
 * Sizes V8's young generation. It would grow to 128 MiB and stay there. Its limit cannot be changed in a running
 * process, but its growth factor can.
 */
import { subscribe } from 'node:diagnostics_channel'
import { getHeapSpaceStatistics, setFlagsFromString } from 'node:v8'

/** Enough for most requests to end before the next collection. V8 shrinks it again when little is allocated. */
const BUSY_BYTES = 16 * 2 ** 20
/** A node is busy if it gets this many HTTP requests within `BUSY_WITHIN_MS`. */
const BUSY_REQUESTS = 500
const BUSY_WITHIN_MS = 2000
const FILLER_LENGTH = 1024
/** Bounds the filler, at 32 MiB, should V8 not react to it. */
const MAX_FILLERS = 4096

/** Keeps it at 2 MiB, unless many requests arrive: a busy gateway would spend a quarter of its time on collections. */
export function limitYoungGeneration(): void {
  setGrowthFactor(1)
  let requests = 0
  let countedSinceMs = performance.now()
  subscribe('http.server.request.start', () => {
    if (++requests % BUSY_REQUESTS !== 0) return
    if (performance.now() - countedSinceMs < BUSY_WITHIN_MS) grow()
    countedSinceMs = performance.now()
  })
}

/** V8 grows it once enough objects have survived. That is forced here, so that it grows by exactly one step. */
function grow(): void {
  const bytes = youngBytes()
  const factor = Math.floor(BUSY_BYTES / bytes)
  if (factor < 2) return
  setGrowthFactor(factor)
  const survivors: number[][] = []
  while (youngBytes() < 2 * bytes && survivors.length < MAX_FILLERS) survivors.push(Array(FILLER_LENGTH).fill(0))
  setGrowthFactor(1)
}

function youngBytes(): number {
  return getHeapSpaceStatistics().find(({ space_name: name }) => name === 'new_space')?.space_size ?? BUSY_BYTES
}

function setGrowthFactor(factor: number): void {
  setFlagsFromString(`--semi-space-growth-factor=${factor}`)
}
