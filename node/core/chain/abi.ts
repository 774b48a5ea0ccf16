/**
 * ABI encoding for the functions that Swarm calls on `x402BatchSettlement` and the token. See chains.ts for the
 * upstream source.
 */
import { ethHex } from 'micro-eth-signer'
import { createContract, parseAbi } from 'micro-eth-signer/abi.js'

/** The tuple type of the contract's `ChannelConfig`. */
export const CONFIG = '(address,address,address,address,address,uint40,bytes32)'

const PARAMETERS = {
  deposit: `${CONFIG},uint128,address,bytes`,
  claim: `((${CONFIG},uint128),bytes,uint128)[]`,
  settle: 'address,address',
  refund: `${CONFIG},uint128`,
  initiateWithdraw: `${CONFIG},uint128`,
  finalizeWithdraw: CONFIG,
  channels: 'bytes32',
  pendingWithdrawals: 'bytes32',
  receivers: 'address,address',
  balanceOf: 'address',
  transfer: 'address,uint256'
}
export type FunctionName = keyof typeof PARAMETERS

function encode(name: string, types: string, values: unknown[]): Uint8Array {
  const contract = createContract(parseAbi([`function ${name}(${types})`]))
  return contract[name]!.encodeInput(values.length === 1 ? values[0] : values)
}

export function callData(name: FunctionName, ...values: unknown[]): string {
  return ethHex.encode(encode(name, PARAMETERS[name], values))
}

/** Solidity's `abi.encode`: call data without the selector. */
export function abiEncode(types: string, ...values: unknown[]): Uint8Array {
  return encode('any', types, values).slice(4)
}
