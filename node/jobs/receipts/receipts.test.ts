import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import test, { type ExecutionContext } from 'ava'
import type { Verify } from '../../../protocol/messages/envelope.ts'
import type { ReceiptQuery } from '../job.ts'
import { createIdentity, createVerify } from '../../network/p2p/identity.ts'
import { openStore } from '../../core/store/store.ts'
import { indexReceipts } from '../migrations/receipts.ts'
import { signedReceipt } from './_receipt.ts'
import { type KnownReceipt, Receipts } from './receipts.ts'
import { RECEIPTS_PER_SLICE, timeKey } from './times.ts'

const PROVIDER = createIdentity()
const REQUESTER = createIdentity()
const SIGNATURES = 2
const verify = createVerify()

const jobId = (number: number): string => `j-${number.toString(16).padStart(16, '0')}`

/** Receipts of the jobs 0, 1, 2 and so on. Two leases end at the same time each. */
const receiptsOf = (count: number): KnownReceipt[] =>
  Array.from({ length: count }, (_, at) =>
    signedReceipt({
      network: 'test',
      provider: PROVIDER,
      requester: REQUESTER,
      job: jobId(at),
      endedAt: 1_790_000_000_000 + (at >> 1)
    })
  )

function folder(t: ExecutionContext): string {
  const dir = mkdtempSync(join(tmpdir(), 'swarm-receipts-'))
  t.teardown(() => rmSync(dir, { recursive: true }))
  return dir
}

/** Opens the receipts of a data folder. */
async function open(dir: string, checked: Verify = verify, network = 'test') {
  const store = await openStore({ dir })
  const options = { self: REQUESTER.peer, sign: REQUESTER.sign, network, verify: checked }
  const receipts = new Receipts({ ...options, section: store.receipts, times: store.receiptTimes })
  return {
    receipts,
    store,
    /** Numbers of the jobs whose receipts are listed. */
    jobs: async (query?: ReceiptQuery) =>
      (await Array.fromAsync(receipts.list(query))).map(({ job }) => Number.parseInt(job.slice(2), 16)),
    close: async () => {
      await receipts.close()
      await store.close()
    }
  }
}

/** Stores receipts as release 0.1.0 does, without the index by time, and migrates them. */
async function storeAsReleased(dir: string, receipts: readonly KnownReceipt[]): Promise<void> {
  const { store, receipts: current, close } = await open(dir)
  await current.store(receipts)
  await store.receiptTimes.clear()
  await indexReceipts({ store, self: REQUESTER.peer })
  await close()
}

/** Counts the checked signatures, in all and the most in one iteration of the event loop. */
function countingVerify() {
  const count = { all: 0, mostPerIteration: 0 }
  let inIteration = 0
  const counting: Verify = (...args) => {
    if (inIteration === 0) setImmediate(() => (inIteration = 0))
    count.all++
    count.mostPerIteration = Math.max(count.mostPerIteration, ++inIteration)
    return verify(...args)
  }
  return { count, verify: counting }
}

test('receipts of release 0.1.0 are read as they are, a slice at a time, and their signatures are checked once', async (t) => {
  const dir = folder(t)
  const all = 3 * RECEIPTS_PER_SLICE + 1
  await storeAsReleased(dir, receiptsOf(all))
  const first = countingVerify()
  const opened = await open(dir, first.verify)
  t.is((await opened.jobs()).length, all)
  t.deepEqual(first.count, { all: SIGNATURES * all, mostPerIteration: SIGNATURES * RECEIPTS_PER_SLICE })
  t.is((await opened.jobs()).length, all)
  t.is(first.count.all, SIGNATURES * all)
  await opened.close()
  const second = countingVerify()
  const again = await open(dir, second.verify)
  t.is((await again.jobs()).length, all)
  t.is(second.count.all, 0)
  await again.close()
})

test('receipts are listed by time in both directions, and pages have each of them once', async (t) => {
  const { receipts, jobs, close } = await open(folder(t))
  await receipts.store(receiptsOf(7))
  const newest = [6, 5, 4, 3, 2, 1, 0]
  t.deepEqual(await jobs(), newest)
  t.deepEqual(await jobs({ sinceAt: 1_790_000_000_002 }), newest.slice(0, 3))
  for (const oldestFirst of [false, true]) {
    const read: number[] = []
    for (let after: string | undefined; ; ) {
      const page = await Array.fromAsync(receipts.list({ oldestFirst, limit: 3, after }))
      const last = page.at(-1)
      if (last === undefined) break
      read.push(...page.map(({ job }) => Number.parseInt(job.slice(2), 16)))
      after = timeKey(last)
    }
    t.deepEqual(read, oldestFirst ? newest.toReversed() : newest)
  }
  await close()
})

test('the receipts of a job are found without reading those of others', async (t) => {
  const dir = folder(t)
  await storeAsReleased(dir, receiptsOf(40))
  const { count, verify: counting } = countingVerify()
  const { receipts, jobs, close } = await open(dir, counting)
  t.deepEqual(await jobs({ job: jobId(3) }), [3])
  t.is(count.all, SIGNATURES)
  const [only] = await Array.fromAsync(receipts.list({ job: jobId(3) }))
  t.deepEqual(await jobs({ job: jobId(3), after: timeKey(only!) }), [])
  t.deepEqual(await jobs({ job: jobId(3), sinceAt: 1_800_000_000_000 }), [])
  await close()
})

test('a receipt keeps its second signature, and a dispute replaces none', async (t) => {
  const { receipts, close } = await open(folder(t))
  const [both] = receiptsOf(1) as [KnownReceipt]
  const single = { ...both, signature: undefined }
  await receipts.store([single])
  t.like((await Array.fromAsync(receipts.list()))[0], { signed: 'provider', dispute: '' })
  await Promise.all([receipts.store([both]), receipts.store([single])])
  t.like((await Array.fromAsync(receipts.list()))[0], { signed: 'both' })
  await receipts.store([{ ...single, dispute: 'units' }, single])
  t.is((await Array.fromAsync(receipts.list())).length, 1)
  await close()
})

test('a receipt with a wrong signature or of another network is not listed', async (t) => {
  const dir = folder(t)
  const [sound, forged] = receiptsOf(2) as [KnownReceipt, KnownReceipt]
  const bytes = Uint8Array.from(forged.signature?.bytes ?? [])
  bytes[bytes.length - 1]! ^= 1
  const foreign = signedReceipt({
    network: 'elsewhere',
    provider: PROVIDER,
    requester: REQUESTER,
    job: jobId(9),
    endedAt: 1_790_000_000_000
  })
  await storeAsReleased(dir, [sound, { ...forged, signature: { ...forged.signature!, bytes } }, foreign])
  const { jobs, close } = await open(dir)
  t.deepEqual(await jobs(), [0])
  t.deepEqual(await jobs({ job: jobId(1) }), [])
  t.deepEqual(await jobs({ job: jobId(9) }), [])
  await close()
  const moved = await open(dir, verify, 'elsewhere')
  t.deepEqual(await moved.jobs(), [9], 'it is listed once the node is in that network')
  await moved.close()
})
