/**
 * The fixed list of chains, contracts and tokens. A peer can specify only a chain's name, never a contract address.
 * Source: coinbase/x402 at 84ffb641. Contracts are in `contracts/evm/README.md`, and tokens in `defaultAssets.ts` of
 * `typescript/packages/mechanisms/evm`.
 */
import type { Address, Currency } from '../../../protocol/messages/payment.ts'
import { TEST_CURRENCY } from '../../../protocol/payment/money.ts'

/** `x402BatchSettlement`, at the same address on every chain. */
export const SETTLEMENT: Address = '0x4020074e9df2ce1dee5a9c1b5c3f541d02a10003'

/** `ERC3009DepositCollector`, which moves a deposit from the payer to the contract. */
export const COLLECTOR: Address = '0x4020806089470a89826cb9fb1f4059150b550004'

export const CHAIN_NAMES = ['base', 'arbitrum', 'base-sepolia', 'local'] as const
export type ChainName = (typeof CHAIN_NAMES)[number]

/** A supported chain. Gas is paid in ETH on all of them. */
export interface Chain {
  name: ChainName
  id: number
  currency: Currency
  /** USDC, with six decimals. `name` and `version` belong to its EIP-712 domain. */
  token: { address: Address; name: string; version: string }
  /** The maximum gas fee of one transaction, whatever the RPC endpoint suggests. */
  maxFeeWei: bigint
  /** A provider's daily budget for refund fees that its earnings do not cover. */
  dailyRefundWei: bigint
}

/** 0.0005 ETH. */
const MAX_FEE_WEI = 5n * 10n ** 14n
/** 0.00005 ETH. */
const DAILY_REFUND_WEI = 5n * 10n ** 13n
const TEST_USDC = { address: '0x036cbd53842c5426634e7929541ec2318f3dcf7e', name: 'USDC', version: '2' }

export const CHAINS: Readonly<Record<ChainName, Chain>> = {
  base: {
    name: 'base',
    id: 8453,
    currency: 'USD',
    token: { address: '0x833589fcd6edb6e08f4c7c32d4f71b54bda02913', name: 'USD Coin', version: '2' },
    maxFeeWei: MAX_FEE_WEI,
    dailyRefundWei: DAILY_REFUND_WEI
  },
  arbitrum: {
    name: 'arbitrum',
    id: 42_161,
    currency: 'USD',
    token: { address: '0xaf88d065e77c8cc2239327c5edb3a432268e5831', name: 'USD Coin', version: '2' },
    maxFeeWei: MAX_FEE_WEI,
    dailyRefundWei: DAILY_REFUND_WEI
  },
  'base-sepolia': {
    name: 'base-sepolia',
    id: 84_532,
    currency: TEST_CURRENCY,
    token: TEST_USDC,
    maxFeeWei: MAX_FEE_WEI,
    dailyRefundWei: DAILY_REFUND_WEI
  },
  // A local anvil test chain, where gas costs more.
  local: {
    name: 'local',
    id: 31_337,
    currency: TEST_CURRENCY,
    token: TEST_USDC,
    maxFeeWei: 20n * MAX_FEE_WEI,
    dailyRefundWei: 100n * DAILY_REFUND_WEI
  }
}

export function chainNamed(name: string): Chain | undefined {
  return Object.values(CHAINS).find((chain) => chain.name === name)
}

/** Formats wei as in `0.0005 ETH`, rounded down to nine decimals. */
export function formatEther(wei: bigint): string {
  const digits = String(wei / 10n ** 9n).padStart(10, '0')
  return `${`${digits.slice(0, -9)}.${digits.slice(-9)}`.replace(/\.?0+$/, '')} ETH`
}
