/** A node's receipts and bills on a real store, without a network. */
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { ExecutionContext } from 'ava'
import type { UsageReceipt } from '../../../protocol/messages/messages.ts'
import { openStore } from '../../core/store/store.ts'
import { createIdentity, createVerify, type Identity } from '../../network/p2p/identity.ts'
import { Parties } from '../people/parties.ts'
import { signedReceipt } from '../receipts/_receipt.ts'
import { type KnownReceipt, Receipts } from '../receipts/receipts.ts'
import { Bills, type BillsOptions } from './bills.ts'

export const LAB: Identity = createIdentity()
export const ANNA: Identity = createIdentity()
export const ANNAS_LAPTOP: Identity = createIdentity()
export const STRANGER: Identity = createIdentity()
const DECEMBER_AT = Date.UTC(2026, 11, 10, 14)

let jobs = 0

/** An hour on one GPU in December 2026, in USD by statement. `isCredits` leaves the currency out. */
export function hour(
  provider: Identity,
  requester: Identity,
  micro: number,
  more: Partial<UsageReceipt> & { isCredits?: true } = {}
): KnownReceipt {
  const { isCredits, endedAt = DECEMBER_AT, ...fields } = more
  const payment = isCredits ? {} : { payment: { currency: 'USD' } }
  const changes = { priceMicroPerGpuHour: micro, amountMicro: micro, ...payment, ...fields }
  return signedReceipt({
    network: 'test',
    provider,
    requester,
    job: `j-${String(++jobs).padStart(16, '0')}`,
    endedAt,
    changes
  })
}

export function unsigned({ receipt }: KnownReceipt, dispute = ''): KnownReceipt {
  return { receipt, signature: undefined, dispute }
}

export async function openBooks(
  t: ExecutionContext,
  { peer: self, sign }: Identity,
  known: KnownReceipt[],
  more: Partial<BillsOptions> = {}
): Promise<{ bills: Bills; receipts: Receipts; mine: string[] }> {
  const dir = mkdtempSync(join(tmpdir(), 'swarm-bills-'))
  const store = await openStore({ dir })
  t.teardown(async () => {
    await store.close()
    rmSync(dir, { recursive: true })
  })
  const { receipts: section, receiptTimes: times, paidReceipts: paid } = store
  const receipts = new Receipts({ self, sign, section, times, network: 'test', verify: createVerify() })
  await receipts.store(known)
  const mine = [self]
  const friends = { [LAB.peer]: 'lab', [ANNA.peer]: 'anna', [ANNAS_LAPTOP.peer]: 'anna' }
  const parties = new Parties({ friends, removed: [], claimed: new Map() })
  const bills = new Bills({
    self,
    paid,
    people: { contacts: { mine, friends, banned: [] }, parties },
    now: () => DECEMBER_AT,
    receipts: (query) => receipts.list(query),
    verify: (bytes) => receipts.verify(bytes),
    spending: () => [],
    claims: () => [],
    ...more
  })
  return { bills, receipts, mine }
}
