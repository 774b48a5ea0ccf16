/**
 * `swarm maintainer new` and `draft`: write a network file for the maintainers to sign. In the file format, `keepers`
 * are the maintainers and `seeds` are the bootstrap nodes.
 */
import { searchableText } from '../../../core/disk/text-file.ts'
import type { PeerId } from '../../../../protocol/messages/messages.ts'
import { RULE_BOUNDS, type Seed, draftProblem } from '../../../../protocol/network/file.ts'
import type { Exclusion } from '../../../../protocol/network/file-exclusions.ts'
import { type NetworkFileBundle, keyOfPeer } from '../../../../protocol/network/file-wire.ts'
import { readProof } from '../../../../protocol/reputation/proof.ts'
import { type Draft, draftOf, EMPTY_DRAFT, makeFile } from '../../../network/maintainers/draft.ts'
import { notFinished } from '../../../network/maintainers/errors.ts'
import { createVerify } from '../../../network/p2p/identity.ts'
import type { Invocation } from '../../command/command.ts'
import { UsageError } from '../../command/errors.ts'
import { shellWord } from '../../format/text.ts'
import { readGivenBytes } from '../../command/given-file.ts'
import { printJson } from '../../terminal/output.ts'
import { time, readInteger } from '../../submit/job/values.ts'
import { loadNetworkFileArgument, writeNewNetworkFile } from './files.ts'
import { fileJson, showFile } from './show.ts'

interface DraftFlags {
  maintainer?: string[]
  threshold?: string
  seed?: string[]
  strangers?: string
  term?: string
  output?: string
}

interface ChangeFlags extends DraftFlags {
  withoutMaintainer?: string[]
  withoutSeed?: string[]
  exclude?: string
  why?: string
  for?: string
  proof?: string
  readmit?: string[]
}

export async function newFile(invocation: Invocation<DraftFlags>): Promise<void> {
  const { flags, args } = invocation
  const network = args[0] ?? ''
  if (flags.maintainer === undefined)
    throw new UsageError(
      'a network needs maintainers',
      'each of them runs `swarm maintainer key`; add the printed keys with --maintainer'
    )
  writeAndShow(invocation, makeFile(applyFlags(EMPTY_DRAFT, flags), validityPeriod(flags), { network }))
}

export async function draftFile(invocation: Invocation<ChangeFlags>): Promise<void> {
  const { flags, args } = invocation
  const previous = await loadNetworkFileArgument(args[0], invocation)
  const problem = draftProblem(previous, createVerify())
  if (problem !== undefined) throw notFinished(`version ${previous.file.version}`, problem)
  const validity = validityPeriod(flags)
  const draft = draftOf(previous, validity.madeAt)
  const revised = {
    ...draft,
    keepers: removeByPeerId('--without-maintainer', draft.keepers, flags.withoutMaintainer),
    seeds: removeByPeerId('--without-seed', draft.seeds, flags.withoutSeed),
    exclusions: [
      ...removeByPeerId('--readmit', draft.exclusions, flags.readmit),
      ...newExclusions(flags, previous.file.network, validity.madeAt)
    ]
  }
  writeAndShow(invocation, makeFile(applyFlags(revised, flags), validity, { before: previous }))
}

/**
 * Removes the entries with the given peer IDs.
 * @throws UsageError if one is not in the list
 */
function removeByPeerId<T extends PeerId | { peer: PeerId }>(
  flag: string,
  all: readonly T[],
  names: readonly string[] = []
): T[] {
  const idOf = (one: T): PeerId => (typeof one === 'string' ? one : one.peer)
  const missingId = names.find((name) => !all.some((one) => idOf(one) === name))
  if (missingId !== undefined)
    throw new UsageError(
      `${flag}: ${missingId} is not in the list`,
      `current entries: ${all.map(idOf).join(', ') || 'none'}`
    )
  return all.filter((one) => !names.includes(idOf(one)))
}

function applyFlags(draft: Draft, flags: DraftFlags): Draft {
  const addedMaintainers = (flags.maintainer ?? []).map((key) => peerId('--maintainer', key))
  const maintainers = [...new Set([...draft.keepers, ...addedMaintainers])]
  const added = (flags.seed ?? []).map(parseBootstrapAddress)
  const seeds = [...draft.seeds.filter(({ peer }) => !added.some((seed) => seed.peer === peer)), ...added]
  const { least: minPercent, most: maxPercent } = RULE_BOUNDS.strangersPercent
  // Keep the existing threshold if it is still a majority and less than all maintainers. Otherwise use a simple
  // majority.
  const majority = Math.floor(maintainers.length / 2) + 1
  const defaultThreshold =
    draft.threshold >= majority && draft.threshold < maintainers.length ? draft.threshold : majority
  return {
    ...draft,
    keepers: maintainers,
    seeds,
    threshold: flags.threshold === undefined ? defaultThreshold : readInteger('--threshold', flags.threshold, 1, 9),
    rules:
      flags.strangers === undefined
        ? draft.rules
        : { strangersPercent: readInteger('--strangers', flags.strangers, minPercent, maxPercent) }
  }
}

function validityPeriod({ term = '365d' }: DraftFlags): { madeAt: number; endsAt: number } {
  const madeAt = Date.now()
  return { madeAt, endsAt: madeAt + time('--term', term, ['1d', '365d']) }
}

function peerId(flag: string, text: string): PeerId {
  if (keyOfPeer(text) !== undefined) return text
  throw new UsageError(
    `${flag}: '${text}' is not a key`,
    'use a key like 12D3KooW…, as printed by `swarm maintainer key`'
  )
}

const BOOTSTRAP_ADDRESS = /^\/(ip4|ip6|dns|dns4|dns6)\/([^/]+)\/tcp\/(\d+)\/p2p\/([^/]+)$/

/** Parses a bootstrap node's address, in the form that `swarm status` prints. */
function parseBootstrapAddress(text: string): Seed {
  const [, kind, host = '', port = '', peer = ''] = BOOTSTRAP_ADDRESS.exec(text) ?? []
  if (kind === undefined || keyOfPeer(peer) === undefined)
    throw new UsageError(
      `--seed: '${text}' is not the address of a node`,
      'use one like /ip4/203.0.113.7/tcp/4101/p2p/12D3KooW…, as printed by `swarm status` on that node'
    )
  return { peer, address: `${kind === 'ip6' ? `[${host}]` : host.toLowerCase()}:${port}` }
}

/** Builds the entry for `--exclude`, which bans a peer's jobs from the whole network. */
function newExclusions(
  { exclude, why, for: term = '30d', proof }: ChangeFlags,
  network: string,
  nowMs: number
): Exclusion[] {
  if (exclude === undefined) return []
  if (why === undefined)
    throw new UsageError('--exclude needs --why', 'the reason is public: describe what this peer did')
  const maxDuration = proof === undefined ? '90d' : '365d'
  const peer = peerId('--exclude', exclude)
  return [
    {
      peer,
      why,
      untilMs: nowMs + time('--for', term, ['1h', maxDuration]),
      ...(proof === undefined ? {} : { proof: proofAgainst(peer, proof, network) })
    }
  ]
}

/**
 * Reads and validates a proof that a peer leased the same unit twice: raw bytes, or the base64 text from `swarm
 * providers --json`. An exclusion without a proof has a maximum duration, and nodes check the proof only after that has
 * passed. Without this check, a wrong file would be noticed late.
 */
function proofAgainst(peer: PeerId, path: string, network: string): Uint8Array {
  const fileBytes = readGivenBytes(path)
  const text = searchableText(fileBytes).trim()
  const bytes = new Uint8Array(/^[A-Za-z0-9+/]+=*$/.test(text) ? Buffer.from(text, 'base64') : fileBytes)
  const result = readProof(bytes, { network, verify: createVerify() })
  const hint = "save the value of 'broken.proof' from `swarm providers --json`"
  if (!result.ok)
    throw new UsageError(`--proof: ${path} is not a valid proof in ${network}: ${result.field}: ${result.reason}`, hint)
  if (result.promise.peer === peer) return bytes
  throw new UsageError(`--proof: ${path} is about ${result.promise.peer}, not about ${peer}`, hint)
}

function writeAndShow({ flags, output }: Invocation<DraftFlags>, networkFile: NetworkFileBundle): void {
  const path = writeNewNetworkFile(networkFile, flags.output)
  if (output.json) return printJson(output, { ...fileJson(networkFile), output: path })
  showFile(output, networkFile)
  output.err.line(
    `written to ${path}; send it to the maintainers, who run: swarm maintainer sign ${shellWord(path.split('/').at(-1) ?? path)}`
  )
}
