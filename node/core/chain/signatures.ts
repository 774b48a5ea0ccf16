/**
 * The EIP-712 data of a payment channel: its ID, its vouchers (signed cumulative amounts), and the authorization of a
 * deposit.
 */
import { keccak_256 as keccak } from '@noble/hashes/sha3.js'
import { ethHex, recoverAddressTyped, signTyped } from 'micro-eth-signer'
import type { Address } from '../../../protocol/messages/payment.ts'
import { type Channel, type VoucherSigner, WITHDRAW_DELAY_MS } from '../../../protocol/payment/channel.ts'
import { abiEncode, CONFIG } from './abi.ts'
import { type Chain, COLLECTOR, SETTLEMENT } from './chains.ts'
import { addressOf } from './keys.ts'

const DOMAIN = { name: 'x402 Batch Settlement', version: '1', verifyingContract: SETTLEMENT }

const FIELDS = {
  EIP712Domain: 'string name,string version,uint256 chainId,address verifyingContract',
  ChannelConfig:
    'address payer,address payerAuthorizer,address receiver,address receiverAuthorizer,address token,uint40 withdrawDelay,bytes32 salt',
  Voucher: 'bytes32 channelId,uint128 maxClaimableAmount',
  ReceiveWithAuthorization: 'address from,address to,uint256 value,uint256 validAfter,uint256 validBefore,bytes32 nonce'
}
type Struct = keyof typeof FIELDS
type TypedData = Parameters<typeof signTyped>[0]

function fieldsOf(struct: Struct): Array<{ type: string; name: string }> {
  return FIELDS[struct].split(',').map((field) => {
    const [type = '', name = ''] = field.split(' ')
    return { type, name }
  })
}

function typedData(chain: Chain, domain: typeof DOMAIN, primaryType: Struct, message: object): TypedData {
  const types = { [primaryType]: fieldsOf(primaryType) }
  return { types, primaryType, domain: { ...domain, chainId: BigInt(chain.id) }, message } as unknown as TypedData
}

function hashText(text: string): Uint8Array {
  return keccak(Buffer.from(text))
}

/** EIP-712 `hashStruct`, which the library does not export. String values must be passed already hashed. */
function hashStruct(struct: Struct, values: unknown[]): Uint8Array {
  const types = fieldsOf(struct).map(({ type }) => (type === 'string' ? 'bytes32' : type))
  return keccak(abiEncode(`bytes32,${types.join(',')}`, hashText(`${struct}(${FIELDS[struct]})`), ...values))
}

/**
 * The contract's `ChannelConfig`. Any change to it strands the deposits of existing channels. The payer is set as its
 * own authorizer: without one, a payer could add contract code to its address that repudiates its vouchers.
 */
export function configOf(chain: Chain, channel: Channel): unknown[] {
  const { payer, receiver, authorizer } = channel
  return [payer, payer, receiver, authorizer, chain.token.address, BigInt(WITHDRAW_DELAY_MS / 1000), saltOf(channel)]
}

function saltOf({ requester, provider, salt }: Channel): Uint8Array {
  return salt === undefined ? hashText(`swarm/channel/1/${requester}/${provider}`) : ethHex.decode(salt)
}

/** Whether the channel was recovered from the chain, and so has only the hash of the peer IDs (`salt`), not the IDs. */
export function isAnonymous({ salt }: Channel): boolean {
  return salt !== undefined
}

/** Whether both refer to the same channel in the contract, even if one of them is anonymous. */
export function isSameChannel(channel: Channel, other: Channel): boolean {
  const isAlike = (['chain', 'payer', 'receiver', 'authorizer'] as const).every((name) => channel[name] === other[name])
  return isAlike && Buffer.compare(saltOf(channel), saltOf(other)) === 0
}

/** The log topic of `ChannelCreated`, which is emitted on a channel's first deposit. */
export const CHANNEL_CREATED: string = ethHex.encode(hashText(`ChannelCreated(bytes32,${CONFIG})`))

/** Decodes the data of a `ChannelCreated` event. Returns undefined unless it is a Swarm channel of this payer. */
export function createdChannel(chain: Chain, payer: Address, data: string): Channel | undefined {
  const word = (index: number): string => data.slice(2 + 64 * index, 66 + 64 * index).toLowerCase()
  const address = (index: number): Address => `0x${word(index).slice(24)}`
  const isPayersChannel = address(0) === payer && address(1) === payer && address(4) === chain.token.address
  if (!isPayersChannel || Number(`0x${word(5)}`) !== WITHDRAW_DELAY_MS / 1000) return undefined
  return {
    chain: chain.name,
    payer,
    receiver: address(2),
    authorizer: address(3),
    requester: '',
    provider: '',
    salt: `0x${word(6)}`
  }
}

export function channelId(chain: Chain, channel: Channel): Uint8Array {
  const domain = [hashText(DOMAIN.name), hashText(DOMAIN.version), BigInt(chain.id), SETTLEMENT]
  const hashes = [hashStruct('EIP712Domain', domain), hashStruct('ChannelConfig', configOf(chain, channel))]
  return keccak(Buffer.concat([Uint8Array.of(0x19, 0x01), ...hashes]))
}

export function voucherSigner(chain: Chain, key: string): VoucherSigner {
  const address = addressOf(key)
  const voucher = (channel: Channel, micro: number): TypedData =>
    typedData(chain, DOMAIN, 'Voucher', { channelId: channelId(chain, channel), maxClaimableAmount: BigInt(micro) })
  return {
    sign(channel, totalMicro) {
      if (channel.chain !== chain.name || channel.payer !== address) return undefined
      // Sign without extra entropy, because the protocol's state machines must be deterministic.
      return { totalMicro, signature: signTyped(voucher(channel, totalMicro), key, false) }
    },
    verify(channel, { totalMicro, signature }) {
      if (channel.chain !== chain.name) return false
      try {
        return recoverAddressTyped(signature, voucher(channel, totalMicro)).toLowerCase() === channel.payer
      } catch {
        return false
      }
    }
  }
}

/** Lets the collector take `value` from the payer (ERC-3009): for this channel only, and once for each salt. */
export function collectorData(
  chain: Chain,
  key: string,
  channel: Channel,
  { value, validBefore, salt }: { value: bigint; validBefore: bigint; salt: bigint }
): Uint8Array {
  const { address, name, version } = chain.token
  const nonce = keccak(abiEncode('bytes32,uint256', channelId(chain, channel), salt))
  const message = { from: channel.payer, to: COLLECTOR, value, validAfter: 0n, validBefore, nonce }
  const data = typedData(chain, { name, version, verifyingContract: address }, 'ReceiveWithAuthorization', message)
  return abiEncode('uint256,uint256,uint256,bytes', 0n, validBefore, salt, ethHex.decode(signTyped(data, key)))
}
