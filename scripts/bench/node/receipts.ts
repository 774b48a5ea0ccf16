/**
 * `receipts_turn_ms`: the longest event loop iteration, in CPU time, while `GET /v1/receipts` lists 200,000 receipts
 * (ten years of heavy use). The node serves no other requests during an iteration. A store verifies each signature only
 * once, so a separate run with fewer receipts measures the first listing after an upgrade from release 0.1.0, which
 * must verify them all.
 */
import { createIdentity, createVerify, type Identity } from '../../../node/network/p2p/identity.ts'
import { receiptRoutes } from '../../../node/app/http/routes/receipts.ts'
import type { ApiContext } from '../../../node/app/http/context.ts'
import { signedReceipt } from '../../../node/jobs/receipts/_receipt.ts'
import { type KnownReceipt, Receipts } from '../../../node/jobs/receipts/receipts.ts'
import { openStore, type Store } from '../../../node/core/store/store.ts'
import type { Bench } from '../bench.ts'
import { tempFolders } from '../node-process.ts'

const RECEIPTS = 200_000
const UNCHECKED_RECEIPTS = 5_000
const MINUTE_MS = 60_000
const network = 'bench'

function* generateReceipts(count: number, [provider, requester]: [Identity, Identity]): Generator<KnownReceipt> {
  for (let at = 0; at < count; at++) {
    const job = `j-${at.toString(16).padStart(16, '0')}`
    yield signedReceipt({ network, provider, requester, job, endedAt: Date.now() - at * MINUTE_MS })
  }
}

async function open(store: Store): Promise<Receipts> {
  const { receipts: section, receiptTimes: times, journal } = store
  const { peer: self, sign } = createIdentity()
  const receipts = new Receipts({ self, sign, verify: createVerify(), network, section, times, journal })
  await receipts.open()
  return receipts
}

/** Monitors the event loop until `end` is called, which returns the CPU time of the longest iteration in ms. */
export function watchEventLoop(): { end: () => number } {
  let longestMicros = 0
  let previous = process.threadCpuUsage()
  let next: NodeJS.Immediate
  const onIteration = (): void => {
    const now = process.threadCpuUsage()
    longestMicros = Math.max(longestMicros, now.user + now.system - previous.user - previous.system)
    previous = now
    next = setImmediate(onIteration)
  }
  onIteration()
  return {
    end: () => {
      clearImmediate(next)
      return longestMicros / 1000
    }
  }
}

/** Requests all receipts, and returns the longest event loop iteration in ms. */
async function list(receipts: Receipts, count: number): Promise<number> {
  const node: Pick<ApiContext['node'], 'receipts'> = { receipts: (query) => receipts.list(query) }
  const eventLoop = watchEventLoop()
  const response = await receiptRoutes({ node } as unknown as ApiContext).request('/')
  let bytes = 0
  for await (const chunk of response.body ?? []) bytes += chunk.length
  const longestStallMs = eventLoop.end()
  if (bytes < count * 100) throw new Error(`received only ${bytes} bytes of receipts`)
  return longestStallMs
}

export const bench: Bench = {
  measurements: [{ name: 'receipts_turn_ms', unit: 'ms', goal: 50, better: 'less', pick: (runs) => Math.max(...runs) }],
  run: async (report) => {
    const signers: [Identity, Identity] = [createIdentity(), createIdentity()]
    // Use fake signatures for receipts that count as verified: they are never read, and real signing would take most of
    // the time.
    const sign = (): Uint8Array => new Uint8Array(64)
    const fakeSigners: [Identity, Identity] = [
      { ...signers[0], sign },
      { ...signers[1], sign }
    ]
    const { folder, remove } = tempFolders()
    const runs: number[] = []
    try {
      for (const [state, count] of [['unchecked', UNCHECKED_RECEIPTS] as const, ['checked', RECEIPTS] as const]) {
        const store = await openStore({ dir: folder(state) })
        try {
          const isChecked = state === 'checked'
          await (await open(store)).store(generateReceipts(count, isChecked ? fakeSigners : signers))
          if (!isChecked) await store.receiptTimes.clear()
          const started = performance.now()
          const longestStallMs = await list(await open(store), count)
          const seconds = (performance.now() - started) / 1000
          report(
            `${count} ${state}: ${seconds.toFixed(1)} s total, longest event loop stall ${longestStallMs.toFixed(1)} ms`
          )
          runs.push(longestStallMs)
        } finally {
          await store.close()
        }
      }
    } finally {
      remove()
    }
    return { receipts_turn_ms: runs }
  }
}
