/**
 * `swarm maintainer check`: shows a network file's contents, changes and signatures. In the file format, `keepers` are
 * the maintainers, `seeds` are the bootstrap nodes, and `before` is the previous version.
 */
import type { PeerId } from '../../../../protocol/messages/messages.ts'
import { type NetworkFile, type Seed, signaturesOf, draftProblem } from '../../../../protocol/network/file.ts'
import { readExclusions } from '../../../../protocol/network/file-exclusions.ts'
import type { NetworkFileBundle } from '../../../../protocol/network/file-wire.ts'
import { problemText } from '../../../network/maintainers/errors.ts'
import { viewExclusion } from '../../../network/maintainers/maintainers.ts'
import { createVerify } from '../../../network/p2p/identity.ts'
import type { Invocation } from '../../command/command.ts'
import { printFields } from '../../format/table.ts'
import { plain } from '../../format/text.ts'
import { type Output, printJson } from '../../terminal/output.ts'
import { loadNetworkFileArgument } from './files.ts'

export async function checkFile(invocation: Invocation<object>): Promise<void> {
  const bundle = await loadNetworkFileArgument(invocation.args[0], invocation)
  if (invocation.output.json) return printJson(invocation.output, fileJson(bundle))
  showFile(invocation.output, bundle)
}

/** A network file as `--json` prints it. */
export function fileJson(bundle: NetworkFileBundle) {
  const { exclusions: _, keepers, ...rest } = bundle.file
  const signed = signersOf(bundle)
  const problem = draftProblem(bundle, createVerify())
  return {
    ...rest,
    keepers,
    signed,
    exclusions: exclusionsOf(bundle).map(viewExclusion),
    isFinished: problem === undefined,
    ...(problem === undefined ? {} : { problem: problemText(problem) })
  }
}

function signersOf(bundle: NetworkFileBundle): PeerId[] {
  const maintainers = new Set([...bundle.file.keepers, ...(bundle.before?.file.keepers ?? [])])
  return [...signaturesOf(bundle, [...maintainers], createVerify()).keys()]
}

function exclusionsOf({ list, file }: NetworkFileBundle) {
  const parsed = list === undefined ? [] : readExclusions(list, file)
  return Array.isArray(parsed) ? parsed : []
}

export function showFile({ out, err }: Output, bundle: NetworkFileBundle): void {
  const { file, before } = bundle
  const signed = new Set(signersOf(bundle))
  const maintainerLine = (maintainer: PeerId): string =>
    `${maintainer}${signed.has(maintainer) ? out.colors.green('  signed') : ''}`
  const leaving = before?.file.keepers.filter((maintainer) => !file.keepers.includes(maintainer)) ?? []
  const exclusions = exclusionsOf(bundle).map(({ peer, why, untilMs, proof }) => {
    const proofText = proof === undefined ? 'without a proof' : 'with a proof'
    return `${peer} until ${formatDay(untilMs)}, ${proofText}: ${plain(why)}`
  })
  printFields(out, {
    network: `${file.network}, version ${file.version} of ${formatDay(file.madeAt)}; the next one is due on ${formatDay(file.endsAt)}`,
    maintainers: file.keepers.map(maintainerLine).join('\n'),
    leaving: leaving.map(maintainerLine).join('\n'),
    'signatures needed': `${file.threshold} of ${file.keepers.length}`,
    'bootstrap nodes': file.seeds.map(seedText).join('\n') || 'none: new nodes need another way to join',
    strangers: `get ${file.rules.strangersPercent} % of the time while others wait`,
    excluded: exclusions.join('\n'),
    changes: before === undefined ? '' : changeLines(before.file, file).join('\n')
  })
  const problem = draftProblem(bundle, createVerify())
  if (problem === undefined) err.line('enough maintainers have signed: it can be published')
  else err.line(`incomplete: ${problemText(problem)}`)
}

/** Lists the changes from the previous version, for a maintainer to review before signing. */
function changeLines(previous: NetworkFile, file: NetworkFile): string[] {
  const differences = (name: string, old: readonly string[], current: readonly string[]): string[] => [
    ...current.filter((one) => !old.includes(one)).map((one) => `new ${name}: ${one}`),
    ...old.filter((one) => !current.includes(one)).map((one) => `removed ${name}: ${one}`)
  ]
  const rows = [
    ...differences('maintainer', previous.keepers, file.keepers),
    ...differences('bootstrap node', previous.seeds.map(seedText), file.seeds.map(seedText)),
    ...(previous.threshold === file.threshold
      ? []
      : [`${file.threshold} signatures needed, was ${previous.threshold}`]),
    ...(previous.rules.strangersPercent === file.rules.strangersPercent
      ? []
      : [`strangers get ${file.rules.strangersPercent} %, was ${previous.rules.strangersPercent} %`]),
    ...(Buffer.from(previous.exclusions ?? []).equals(file.exclusions ?? new Uint8Array())
      ? []
      : ['the exclusion list'])
  ]
  return rows.length === 0 ? ['only the dates'] : rows
}

function seedText({ peer, address }: Seed): string {
  return `${plain(address)}  ${peer}`
}

function formatDay(at: number): string {
  const date = new Date(at)
  return Number.isNaN(date.getTime()) ? 'an invalid date' : date.toISOString().slice(0, 10)
}
