/**
 * `receipts_turn_ms`: the most processor time that one iteration of a node's event loop takes while `GET /v1/receipts`
 * lists the receipts of ten busy years. Nobody else is answered meanwhile. Signatures are checked once in the life of a
 * store, so another run measures the first list after an update from release 0.1.0, with fewer receipts.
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

function* history(count: number, [provider, requester]: [Identity, Identity]): Generator<KnownReceipt> {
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

/** Follows the iterations of the event loop until `end`, which returns the most processor time that one took. */
export function watchEventLoop(): { end: () => number } {
  let most = 0
  let before = process.threadCpuUsage()
  let next: NodeJS.Immediate
  const onIteration = (): void => {
    const now = process.threadCpuUsage()
    most = Math.max(most, now.user + now.system - before.user - before.system)
    before = now
    next = setImmediate(onIteration)
  }
  onIteration()
  return {
    end: () => {
      clearImmediate(next)
      return most / 1000
    }
  }
}

/** Asks for all receipts, and returns the longest iteration of the event loop in ms. */
async function list(receipts: Receipts, count: number): Promise<number> {
  const node: Pick<ApiContext['node'], 'receipts'> = { receipts: (query) => receipts.list(query) }
  const eventLoop = watchEventLoop()
  const response = await receiptRoutes({ node } as unknown as ApiContext).request('/')
  let bytes = 0
  for await (const chunk of response.body ?? []) bytes += chunk.length
  const most = eventLoop.end()
  if (bytes < count * 100) throw new Error(`received only ${bytes} bytes of receipts`)
  return most
}

export const bench: Bench = {
  measurements: [{ name: 'receipts_turn_ms', unit: 'ms', goal: 50, better: 'less', pick: (runs) => Math.max(...runs) }],
  run: async (report) => {
    const signers: [Identity, Identity] = [createIdentity(), createIdentity()]
    // Signing takes most of the time, and nobody looks at signatures that were checked.
    const sign = (): Uint8Array => new Uint8Array(64)
    const pretending: [Identity, Identity] = [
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
          await (await open(store)).store(history(count, isChecked ? pretending : signers))
          if (!isChecked) await store.receiptTimes.clear()
          const started = performance.now()
          const most = await list(await open(store), count)
          const seconds = (performance.now() - started) / 1000
          report(`${count} ${state}: ${seconds.toFixed(1)} s total, longest event loop stall ${most.toFixed(1)} ms`)
          runs.push(most)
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
