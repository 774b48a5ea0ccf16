/** `swarm maintainer new` and `draft`: write a network file that the maintainers then sign. */
import { searchableText } from '../../../core/disk/text-file.ts'
import type { PeerId } from '../../../../protocol/messages/messages.ts'
import { RULE_BOUNDS, type Seed, unfinished } from '../../../../protocol/network/file.ts'
import type { Exclusion } from '../../../../protocol/network/file-exclusions.ts'
import { type FileParcel, keyOfPeer } from '../../../../protocol/network/file-wire.ts'
import { readProof } from '../../../../protocol/reputation/proof.ts'
import { type Draft, draftOf, EMPTY_DRAFT, makeFile } from '../../../network/maintainers/draft.ts'
import { notFinished } from '../../../network/maintainers/errors.ts'
import { createVerify } from '../../../network/p2p/identity.ts'
import type { Invocation } from '../../command/command.ts'
import { UsageError } from '../../command/errors.ts'
import { shellWord } from '../../format/text.ts'
import { readGivenBytes } from '../../command/given-file.ts'
import { printJson } from '../../terminal/output.ts'
import { time, whole } from '../../submit/job/values.ts'
import { givenFile, writeNew } from './files.ts'
import { fileJson, showFile } from './show.ts'

interface DecisionFlags {
  maintainer?: string[]
  /** The former name of `maintainer`. */
  keeper?: string[]
  threshold?: string
  seed?: string[]
  strangers?: string
  term?: string
  output?: string
}

interface ChangeFlags extends DecisionFlags {
  withoutMaintainer?: string[]
  /** The former name of `withoutMaintainer`. */
  withoutKeeper?: string[]
  withoutSeed?: string[]
  exclude?: string
  why?: string
  for?: string
  proof?: string
  readmit?: string[]
}

export async function newFile(invocation: Invocation<DecisionFlags>): Promise<void> {
  const { flags, args } = invocation
  const network = args[0] ?? ''
  if (addedMaintainers(flags).length === 0)
    throw new UsageError(
      'a network needs maintainers',
      'each of them runs `swarm maintainer key`; add the printed keys with --maintainer'
    )
  finish(invocation, makeFile(decided(EMPTY_DRAFT, flags), dates(flags), { network }))
}

export async function draftFile(invocation: Invocation<ChangeFlags>): Promise<void> {
  const { flags, args } = invocation
  const before = await givenFile(args[0], invocation)
  const problem = unfinished(before, createVerify())
  if (problem !== undefined) throw notFinished(`version ${before.file.version}`, problem)
  const when = dates(flags)
  const draft = draftOf(before, when.madeAt)
  const staying = without('--without-maintainer', draft.keepers, flags.withoutMaintainer)
  const left = {
    ...draft,
    keepers: without('--without-keeper', staying, flags.withoutKeeper),
    seeds: without('--without-seed', draft.seeds, flags.withoutSeed),
    exclusions: [
      ...without('--readmit', draft.exclusions, flags.readmit),
      ...excluded(flags, before.file.network, when.madeAt)
    ]
  }
  finish(invocation, makeFile(decided(left, flags), when, { before }))
}

/** Takes away those that the user names by their peer id. @throws UsageError if one is not there */
function without<T extends PeerId | { peer: PeerId }>(
  flag: string,
  all: readonly T[],
  names: readonly string[] = []
): T[] {
  const idOf = (one: T): PeerId => (typeof one === 'string' ? one : one.peer)
  const unknown = names.find((name) => !all.some((one) => idOf(one) === name))
  if (unknown !== undefined)
    throw new UsageError(
      `${flag}: ${unknown} is not in the list`,
      `current entries: ${all.map(idOf).join(', ') || 'none'}`
    )
  return all.filter((one) => !names.includes(idOf(one)))
}

function addedMaintainers({ maintainer = [], keeper = [] }: DecisionFlags): PeerId[] {
  return [...maintainer.map((key) => peerId('--maintainer', key)), ...keeper.map((key) => peerId('--keeper', key))]
}

function decided(draft: Draft, flags: DecisionFlags): Draft {
  const maintainers = [...new Set([...draft.keepers, ...addedMaintainers(flags)])]
  const added = (flags.seed ?? []).map(seedOf)
  const seeds = [...draft.seeds.filter(({ peer }) => !added.some((seed) => seed.peer === peer)), ...added]
  const { least, most } = RULE_BOUNDS.strangersPercent
  // A threshold that was decided stays, unless the maintainers have become too many or too few for it.
  const half = Math.floor(maintainers.length / 2) + 1
  const kept = draft.threshold >= half && draft.threshold < maintainers.length ? draft.threshold : half
  return {
    ...draft,
    keepers: maintainers,
    seeds,
    threshold: flags.threshold === undefined ? kept : whole('--threshold', flags.threshold, 1, 9),
    rules:
      flags.strangers === undefined
        ? draft.rules
        : { strangersPercent: whole('--strangers', flags.strangers, least, most) }
  }
}

function dates({ term = '365d' }: DecisionFlags): { madeAt: number; endsAt: number } {
  const madeAt = Date.now()
  return { madeAt, endsAt: madeAt + time('--term', term, ['1d', '365d']) }
}

function peerId(flag: string, written: string): PeerId {
  if (keyOfPeer(written) !== undefined) return written
  throw new UsageError(
    `${flag}: '${written}' is not a key`,
    'use a key like 12D3KooW…, as printed by `swarm maintainer key`'
  )
}

const SEED = /^\/(ip4|ip6|dns|dns4|dns6)\/([^/]+)\/tcp\/(\d+)\/p2p\/([^/]+)$/

/** Reads an address as `swarm status` prints it. */
function seedOf(written: string): Seed {
  const [, kind, host = '', port = '', peer = ''] = SEED.exec(written) ?? []
  if (kind === undefined || keyOfPeer(peer) === undefined)
    throw new UsageError(
      `--seed: '${written}' is not the address of a node`,
      'use one like /ip4/203.0.113.7/tcp/4101/p2p/12D3KooW…, as printed by `swarm status` on that node'
    )
  return { peer, address: `${kind === 'ip6' ? `[${host}]` : host.toLowerCase()}:${port}` }
}

function excluded(
  { exclude, why, for: term = '30d', proof }: ChangeFlags,
  network: string,
  nowMs: number
): Exclusion[] {
  if (exclude === undefined) return []
  if (why === undefined)
    throw new UsageError('--exclude needs --why', 'the reason is public: describe what this peer did')
  const longest = proof === undefined ? '90d' : '365d'
  const peer = peerId('--exclude', exclude)
  return [
    {
      peer,
      why,
      untilMs: nowMs + time('--for', term, ['1h', longest]),
      ...(proof === undefined ? {} : { proof: proofAgainst(peer, proof, network) })
    }
  ]
}

/**
 * Reads a proof, as bytes or as the text that `swarm providers --json` has. Nodes check it too, but only once the time is over
 * that an exclusion lasts without one, so a wrong file would be noticed late.
 */
function proofAgainst(peer: PeerId, path: string, network: string): Uint8Array {
  const given = readGivenBytes(path)
  const text = searchableText(given).trim()
  const bytes = new Uint8Array(/^[A-Za-z0-9+/]+=*$/.test(text) ? Buffer.from(text, 'base64') : given)
  const read = readProof(bytes, { network, verify: createVerify() })
  const hint = "save the value of 'broken.proof' from `swarm providers --json`"
  if (!read.ok)
    throw new UsageError(`--proof: ${path} is not a valid proof in ${network}: ${read.field}: ${read.reason}`, hint)
  if (read.promise.peer === peer) return bytes
  throw new UsageError(`--proof: ${path} is about ${read.promise.peer}, not about ${peer}`, hint)
}

function finish({ flags, output }: Invocation<DecisionFlags>, parcel: FileParcel): void {
  const path = writeNew(parcel, flags.output)
  if (output.json) return printJson(output, { ...fileJson(parcel), output: path })
  showFile(output, parcel)
  output.err.line(
    `written to ${path}; send it to the maintainers, who run: swarm maintainer sign ${shellWord(path.split('/').at(-1) ?? path)}`
  )
}
