/** Measures the bandwidth from another member with a short download through the job's tunnel. */
import type { Readable } from 'node:stream'
import { within } from '../../core/waiting.ts'
import { type JobApiRoute, sendPart } from '../../files/job-api/route.ts'

const MAX_BYTES = 16 * 2 ** 20
const PART_BYTES = 256 * 1024
/** Only the second half of a download counts, because TCP needs about eight round trips to fill a link. */
const HALF_DURATION_MS = { min: 750, max: 3_000 }
const SLOW_START_ROUNDS = 8

export const PROBE_ROUTE: JobApiRoute = {
  prefix: '/bandwidth',
  // Concurrent probes would share the uplink.
  maxRequests: 1,
  async handle(_, response) {
    const part = Buffer.alloc(PART_BYTES)
    response.writeHead(200, { 'content-length': MAX_BYTES })
    for (let sent = 0; sent < MAX_BYTES && !response.destroyed; sent += PART_BYTES) await sendPart(response, part)
    response.end()
  }
}

/** The maximum duration of a probe download. */
export function probeMs(rttMs: number): number {
  return 2 * Math.min(HALF_DURATION_MS.max, Math.max(HALF_DURATION_MS.min, SLOW_START_ROUNDS * rttMs))
}

/**
 * Resolves with Mbit/s, and rejects if the download is interrupted or stalls. The caller destroys the body.
 * @param tunnelBytes returns the total bytes received from the member, including the job's traffic, which shares the
 * link with the probe
 */
export async function measureDownload(
  body: Readable,
  rttMs: number,
  tunnelBytes: () => Promise<number>
): Promise<number> {
  const halfMs = probeMs(rttMs) / 2
  const fullDownloadRate = rateOfFullDownload(body)
  const samples: Sample[] = []
  while (samples.length < 2) {
    // On a fast link the download ends too soon to time it with the tunnel's counter.
    const mbps = await within(halfMs, fullDownloadRate)
    if (mbps !== undefined) return mbps
    samples.push({ bytes: await tunnelBytes(), atMs: performance.now() })
  }
  return rateBetween(...(samples as [Sample, Sample]))
}

interface Sample {
  bytes: number
  atMs: number
}

async function rateOfFullDownload(body: AsyncIterable<Buffer>): Promise<number> {
  let midpoint: Sample | undefined
  let bytes = 0
  for await (const { length } of body) {
    bytes += length
    if (bytes < MAX_BYTES / 2) continue
    const now = { bytes, atMs: performance.now() }
    midpoint ??= now
    if (bytes >= MAX_BYTES) return rateBetween(midpoint, now)
  }
  throw new Error('the download ended early')
}

function rateBetween(from: Sample, to: Sample): number {
  if (to.bytes <= from.bytes) throw new Error('the download stalled')
  return ((to.bytes - from.bytes) * 8) / 1000 / (to.atMs - from.atMs)
}
