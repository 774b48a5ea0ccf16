/** The wallet's two files. The key is written once. The settings are not in config.json, since an RPC URL is a secret. */
import { chmodSync, existsSync, readFileSync, statSync } from 'node:fs'
import { join } from 'node:path'
import * as z from 'zod'
import { CHAIN_NAMES } from '../../core/chain/chains.ts'
import { addressOf } from '../../core/chain/index.ts'
import { replaceFileSync } from '../../core/disk/replace-file.ts'
import { all, Count } from '../../core/schema.ts'
import { valueIn } from '../../core/text/json.ts'
import { SETUP, WalletError } from './errors.ts'

const Address = z.string().regex(/^0x[0-9a-f]{40}$/)

const Settings = z.object({
  chain: z.enum(CHAIN_NAMES),
  rpc: z.string(),
  /** With its checksum, so that a damaged digit is noticed. */
  payout: z.string().optional(),
  realMoney: z.boolean()
})

/** A channel as it was last read. */
const KnownChannel = z.object({
  channel: z.object({
    ...all(z.string(), 'chain', 'requester', 'provider'),
    ...all(Address, 'payer', 'receiver', 'authorizer'),
    salt: z
      .string()
      .regex(/^0x[0-9a-f]{64}$/)
      .optional()
  }),
  ...all(Count, 'balanceMicro', 'claimedMicro', 'readAt', 'usedAt'),
  /** How much of it is in the monthly claims. */
  countedMicro: Count,
  withdrawableAt: Count.optional(),
  withdrawalMicro: Count.optional(),
  /** What the provider had earned at its last refund on request. */
  earnedAtRefundMicro: Count.optional()
})

const MonthlyClaims = z.object({ month: z.string(), currency: z.string(), claimedMicro: Count })

const Saved = z.object({
  settings: Settings,
  channels: z.array(KnownChannel),
  claims: z.array(MonthlyClaims),
  /** By `CHAIN/ADDRESS`, since wallet.key can be replaced: how far `channels` is known to be complete. */
  searched: z.record(z.string(), z.object(all(Count, 'block', 'nonce'))).optional(),
  /** The hash of the last transaction that this file knows of. A restored file may be older than the wallet's last. */
  lastTransaction: z.string().optional(),
  /** By chain: the refund fees of one UTC day that earnings did not cover. */
  refundFees: z.record(z.string(), z.object({ day: z.string(), wei: z.string().regex(/^\d+$/) })).optional()
})

export type Settings = z.infer<typeof Settings>
export type KnownChannel = z.infer<typeof KnownChannel>
export type MonthlyClaims = z.infer<typeof MonthlyClaims>
export type Saved = z.infer<typeof Saved>

/** Undefined if there is no such file. @throws WalletError */
export function readSaved(dataDir: string): Saved | undefined {
  const file = join(dataDir, 'wallet.json')
  if (!existsSync(file)) return undefined
  const { data } = Saved.safeParse(valueIn(readFileSync(file, 'utf8')))
  if (data !== undefined) return data
  const next = `copy it from a backup and restart the node, or move it away and run \`${SETUP}\`, which keeps the key`
  throw new WalletError('ERR_WALLET_DAMAGED', `${file} is damaged: ${next}`)
}

export function writeSaved(dataDir: string, saved: Saved): void {
  replaceFileSync(join(dataDir, 'wallet.json'), `${JSON.stringify(saved, null, 2)}\n`)
}

/** Undefined if this node never had a wallet. @throws WalletError, since a new key would hide that money is lost */
export function readKey(dataDir: string): string | undefined {
  const file = join(dataDir, 'wallet.key')
  const lost = (what: string): WalletError =>
    new WalletError('ERR_WALLET_DAMAGED', `${file} is ${what}: copy it from a backup and restart the node`)
  if (!existsSync(file)) {
    if (existsSync(join(dataDir, 'wallet.json'))) throw lost('missing')
    return undefined
  }
  if ((statSync(file).mode & 0o077) !== 0) chmodSync(file, 0o600)
  const [key = '', address] = readFileSync(file, 'utf8').trim().split(/\s+/)
  try {
    if (addressOf(key) === address) return key
  } catch {
    // The library's message could quote the key.
  }
  throw lost('damaged')
}

/** The second line has the address, because a key with a damaged digit is still a valid key. */
export function writeKey(dataDir: string, key: string): void {
  replaceFileSync(join(dataDir, 'wallet.key'), `${key}\n${addressOf(key)}\n`)
}
