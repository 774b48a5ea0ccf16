import test from 'ava'
import { bookIntroduction, emptyLedger, type Ledger } from '../../../protocol/reputation/ledger.ts'
import type { ReceiptView } from '../job.ts'
import { reputationView } from '../receipts/reputation-view.ts'
import { bookPastReceipts } from './reputation.ts'

const HOUR_MS = 3_600_000
const NOW = 1_790_000_000_000
const UNIT = {
  unit: 'GPU-own',
  model: 'v100',
  vramMib: 16_384,
  memoryGb: 16,
  claimed: false,
  cpus: 8,
  memoryMib: 32_768
}

function receipt(id: number, role: ReceiptView['role'], change: Partial<ReceiptView> = {}): ReceiptView {
  return {
    id: String(id),
    role,
    signed: 'both',
    dispute: '',
    bytes: new Uint8Array(),
    job: `j-${id}`,
    attempt: 1,
    epoch: id,
    provider: role === 'requester' ? 'them' : 'me',
    requester: role === 'provider' ? 'them' : 'me',
    units: ['GPU-own'],
    startedAt: NOW - HOUR_MS,
    endedAt: NOW,
    unitMs: HOUR_MS,
    signedUnitMs: HOUR_MS,
    priceMicroPerGpuHour: 0,
    amountMicro: 0,
    cause: 'succeeded',
    ...change
  }
}

async function read(receipts: ReceiptView[], booked: string[] = []): Promise<Ledger> {
  return await bookPastReceipts(emptyLedger(), receipts, new Set(booked), { units: [UNIT], wallMs: NOW })
}

test('what was given before there was a ledger counts, and what only one side signed does not', async (t) => {
  const ledger = await read([
    receipt(1, 'provider'),
    receipt(2, 'provider'),
    receipt(3, 'requester'),
    receipt(4, 'provider', { signed: 'provider' }),
    receipt(5, 'both')
  ])
  t.deepEqual(reputationView(ledger, NOW), { gaveMs: 2 * HOUR_MS, roomMs: 3 * HOUR_MS, providers: 1 })
})

test('what was given to those whom others introduced counts as given', (t) => {
  const use = { by: 'friend', to: 'asker', at: 'self', unitMs: HOUR_MS }
  const given = bookIntroduction(bookIntroduction({ accounts: {} }, 'self', use, NOW), 'self', use, NOW)
  const both = bookIntroduction(given, 'self', { ...use, at: 'other', to: 'self' }, NOW)
  t.is(reputationView(both, NOW).gaveMs, 2 * HOUR_MS)
})

test('a receipt that the journal has booked counts once', async (t) => {
  const ledger = await read([receipt(1, 'provider'), receipt(2, 'provider')], ['2'])
  t.is(reputationView(ledger, NOW).gaveMs, HOUR_MS)
})

test('a time that another provider wrote into the future counts as today', async (t) => {
  const year = 365 * 24 * HOUR_MS
  const ledger = await read([receipt(1, 'requester', { endedAt: NOW + year })])
  t.deepEqual(ledger, await read([receipt(1, 'requester')]))
})
