/** Creates a node's state machine from its settings and its key. */
import { createHash } from 'node:crypto'
import { TERMS_BOUNDS } from '../../../../protocol/limits.ts'
import { bodyDigest, sealEnvelope } from '../../../../protocol/messages/envelope.ts'
import type { Message, Signed } from '../../../../protocol/messages/messages.ts'
import { OPEN_NETWORK } from '../../../../protocol/network/names.ts'
import { createPeer, type PeerStateMachine, type PeerStateMachineOptions } from '../../../../protocol/peer.ts'
import type { Config } from '../../../core/config/index.ts'
import type { Identity } from '../../../network/p2p/identity.ts'
import { maxResultBytes } from '../../../files/result-limit.ts'

/** The wallet's signer, and overrides for tests and the testnet. */
export type StateMachineOverrides = Pick<PeerStateMachineOptions, 'ranker' | 'terms' | 'vouchers' | 'host'>

export function createStateMachine(
  { peer: self, sign }: Pick<Identity, 'peer' | 'sign'>,
  config: Config,
  overrides: StateMachineOverrides = {}
): PeerStateMachine {
  const { network } = config
  const options = configuredOptions(config)
  const hash = (data: Uint8Array): Uint8Array => new Uint8Array(createHash('sha256').update(data).digest())
  const seal = (nested: Signed<Message>): Uint8Array => sealEnvelope(nested, { network, sign })
  return createPeer({
    self,
    hash,
    commitDigest: (commit) => Buffer.from(bodyDigest(commit, hash, seal)).toString('hex'),
    ...options,
    ...overrides,
    terms: { ...options.terms, ...overrides.terms }
  })
}

/** The options that follow from a node's settings. A test holds the simulator's options against them. */
export function configuredOptions(config: Config): Omit<PeerStateMachineOptions, 'self' | 'hash' | 'commitDigest'> {
  return {
    maxRestarts: config.restarts,
    // In the open network, a provider earns reputation only for lease intervals that it signed (UnitTime messages),
    // which double-lease proofs need.
    onlyProved: config.network === OPEN_NETWORK,
    terms: { ...termsOf(config), resultBytes: maxResultBytes(config) }
  }
}

type ConfiguredTerms = Pick<Config, 'phaseTimeoutMs' | 'orphanMs' | 'retentionMs'>

/**
 * The configured lease terms, clamped to the protocol's bounds. Providers would refuse a Commit message that exceeds
 * them.
 */
export function termsOf(config: ConfiguredTerms): ConfiguredTerms {
  const clamp = (name: keyof ConfiguredTerms): number => Math.min(config[name], TERMS_BOUNDS[name][1])
  return {
    phaseTimeoutMs: clamp('phaseTimeoutMs'),
    orphanMs: clamp('orphanMs'),
    retentionMs: clamp('retentionMs')
  }
}
