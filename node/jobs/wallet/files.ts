/**
 * Reads and writes wallet.key and wallet.json. The key is written once. The settings are not in config.json, since an
 * RPC URL is a secret.
 */
import { chmodSync, existsSync, readFileSync, statSync } from 'node:fs'
import { join } from 'node:path'
import * as z from 'zod'
import { CHAIN_NAMES } from '../../core/chain/chains.ts'
import { addressOf } from '../../core/chain/index.ts'
import { replaceFileSync } from '../../core/disk/replace-file.ts'
import { all, Count } from '../../core/schema.ts'
import { WALLET_SETUP_COMMAND, WalletError } from './errors.ts'
import { parseState } from '../../core/state/parse.ts'

const Address = z.string().regex(/^0x[0-9a-f]{40}$/)

const Settings = z.object({
  chain: z.enum(CHAIN_NAMES),
  rpc: z.string(),
  /** The payout address, checksummed so that a corrupted digit is detected. */
  payout: z.string().optional(),
  realMoney: z.boolean()
})

/** A channel's state at the last read from the chain. */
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
  /** How much of `claimedMicro` is already included in the monthly totals. */
  countedMicro: Count,
  withdrawableAt: Count.optional(),
  withdrawalMicro: Count.optional(),
  /** The provider's earnings at the time of the last requested refund. */
  earnedAtRefundMicro: Count.optional()
})

const MonthlyClaims = z.object({ month: z.string(), currency: z.string(), claimedMicro: Count })

const Saved = z.object({
  settings: Settings,
  channels: z.array(KnownChannel),
  claims: z.array(MonthlyClaims),
  /**
   * The block and nonce up to which `channels` is known to be complete. Keyed by `CHAIN/ADDRESS`, since wallet.key can
   * be replaced.
   */
  searched: z.record(z.string(), z.object(all(Count, 'block', 'nonce'))).optional(),
  /** The hash of the last recorded transaction. After a restore from backup, the wallet may have sent later ones. */
  lastTransaction: z.string().optional(),
  /** The refund fees of one UTC day that earnings did not cover, keyed by chain. */
  refundFees: z.record(z.string(), z.object({ day: z.string(), wei: z.string().regex(/^\d+$/) })).optional()
})

export type Settings = z.infer<typeof Settings>
export type KnownChannel = z.infer<typeof KnownChannel>
export type MonthlyClaims = z.infer<typeof MonthlyClaims>
export type SavedWallet = z.infer<typeof Saved>

/** Undefined if there is no such file. @throws WalletError */
export function readWalletFile(dataDir: string): SavedWallet | undefined {
  const file = join(dataDir, 'wallet.json')
  if (!existsSync(file)) return undefined
  const data = parseState<SavedWallet>(readFileSync(file), Saved)
  if (data !== undefined) return data
  const nextStep = `copy it from a backup and restart the node, or move it away and run \`${WALLET_SETUP_COMMAND}\`, which keeps the key`
  throw new WalletError('ERR_WALLET_DAMAGED', `${file} is damaged: ${nextStep}`)
}

export function writeWalletFile(dataDir: string, saved: SavedWallet): void {
  replaceFileSync(join(dataDir, 'wallet.json'), `${JSON.stringify(saved, null, 2)}\n`)
}

/** Undefined if this node never had a wallet. @throws WalletError, since a new key would hide that money is lost */
export function readKey(dataDir: string): string | undefined {
  const file = join(dataDir, 'wallet.key')
  const keyError = (problem: string): WalletError =>
    new WalletError('ERR_WALLET_DAMAGED', `${file} is ${problem}: copy it from a backup and restart the node`)
  if (!existsSync(file)) {
    if (existsSync(join(dataDir, 'wallet.json'))) throw keyError('missing')
    return undefined
  }
  if ((statSync(file).mode & 0o077) !== 0) chmodSync(file, 0o600)
  const [key = '', address] = readFileSync(file, 'utf8').trim().split(/\s+/)
  try {
    if (addressOf(key) === address) return key
  } catch {
    // Discard the library's error, which could quote the key.
  }
  throw keyError('damaged')
}

/** The second line holds the address as a checksum, because a key with a corrupted digit is still a valid key. */
export function writeKey(dataDir: string, key: string): void {
  replaceFileSync(join(dataDir, 'wallet.key'), `${key}\n${addressOf(key)}\n`)
}
