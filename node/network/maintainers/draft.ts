/** Creates and signs network files, and merges the signatures of several maintainers. */
import { hash } from 'node:crypto'
import type { PeerId } from '../../../protocol/messages/messages.ts'
import {
  fileProblem,
  type NetworkFile,
  type NetworkRules,
  type Seed,
  signedBytes,
  DEFAULT_RULES
} from '../../../protocol/network/file.ts'
import {
  encodeExclusions,
  type Exclusion,
  exclusionsProblem,
  readExclusions
} from '../../../protocol/network/file-exclusions.ts'
import { encodeFile, type NetworkFileBundle, readFile } from '../../../protocol/network/file-wire.ts'
import type { Identity } from '../p2p/identity.ts'
import { NetworkFileError, problemText } from './errors.ts'

/** The editable fields of a network file. The others are derived from the previous version. */
export interface Draft {
  /** The maintainers. The name is that of the field in the signed network file. */
  keepers: PeerId[]
  /** How many maintainers must sign. */
  threshold: number
  /** Bootstrap nodes. */
  seeds: Seed[]
  rules: NetworkRules
  exclusions: Exclusion[]
}

export const EMPTY_DRAFT: Draft = { keepers: [], threshold: 0, seeds: [], rules: DEFAULT_RULES, exclusions: [] }

/** Starts a draft from a published version, without its expired exclusions. @throws NetworkFileError */
export function draftOf({ file, list }: NetworkFileBundle, nowMs: number): Draft {
  if (file.exclusions !== undefined && list === undefined)
    throw new NetworkFileError(
      `version ${file.version} has exclusions that this file does not list: use the published file`
    )
  const exclusions = list === undefined ? [] : readExclusions(list, file)
  if (!Array.isArray(exclusions)) throw new NetworkFileError(`this file cannot be used: ${problemText(exclusions)}`)
  const { keepers, threshold, seeds, rules } = file
  return { keepers, threshold, seeds, rules, exclusions: exclusions.filter(({ untilMs }) => untilMs > nowMs) }
}

/** Creates an unsigned file. @throws NetworkFileError if the draft is invalid */
export function makeFile(
  { exclusions, ...fields }: Draft,
  validity: Pick<NetworkFile, 'madeAt' | 'endsAt'>,
  origin: { network: string } | { before: NetworkFileBundle }
): NetworkFileBundle {
  const previous = 'before' in origin ? origin.before : undefined
  const list = exclusions.length === 0 ? undefined : encodeExclusions(exclusions)
  const file: NetworkFile = {
    network: 'before' in origin ? origin.before.file.network : origin.network,
    version: (previous?.file.version ?? 0) + 1,
    ...validity,
    ...fields,
    ...(list === undefined ? {} : { exclusions: new Uint8Array(hash('sha256', list, 'buffer')) })
  }
  const problem = fileProblem(file) ?? exclusionsProblem(exclusions, file)
  if (problem !== undefined) throw new NetworkFileError(`maintainers cannot sign this: ${problemText(problem)}`)
  const parsed = readFile(encodeFile(file))
  if (!('file' in parsed)) throw new NetworkFileError(`this file cannot be used: ${problemText(parsed)}`)
  return {
    ...parsed,
    ...(list === undefined ? {} : { list }),
    ...(previous === undefined
      ? {}
      : { before: { file: previous.file, bytes: previous.bytes, signatures: previous.signatures } })
  }
}

/** Adds a maintainer's signature. @throws NetworkFileError if the key is not that of a maintainer */
export function signFile(
  bundle: NetworkFileBundle,
  { peer, sign }: Pick<Identity, 'peer' | 'sign'>
): NetworkFileBundle {
  const maintainers = [...bundle.file.keepers, ...(bundle.before?.file.keepers ?? [])]
  if (!maintainers.includes(peer))
    throw new NetworkFileError(
      `${peer} is not a maintainer of the network ${bundle.file.network}, so this key cannot sign: pass a maintainer's key with --key`
    )
  return joinSignatures([bundle, { ...bundle, signatures: [sign(signedBytes(bundle))] }])
}

/** Merges the signatures of separately signed copies. @throws NetworkFileError if their contents differ */
export function joinSignatures(copies: readonly [NetworkFileBundle, ...NetworkFileBundle[]]): NetworkFileBundle {
  const [first] = copies
  const mismatch = copies.find(({ bytes }) => !Buffer.from(bytes).equals(first.bytes))
  if (mismatch !== undefined)
    throw new NetworkFileError(
      'these are different files, not copies of one: agree on one of them, and have everyone sign it (swarm maintainer check shows what is in each)'
    )
  const texts = copies.flatMap(({ signatures }) =>
    signatures.map((signature) => Buffer.from(signature).toString('base64'))
  )
  const signatures = [...new Set(texts)].map((text) => new Uint8Array(Buffer.from(text, 'base64')))
  const list = copies.find((copy) => copy.list !== undefined)?.list
  return { ...first, signatures, ...(list === undefined ? {} : { list }) }
}
