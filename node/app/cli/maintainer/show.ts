/** `swarm maintainer check`: shows what a network file says, what it changes, and who has signed it. */
import type { PeerId } from '../../../../protocol/messages/messages.ts'
import { type NetworkFile, type Seed, signaturesOf, unfinished } from '../../../../protocol/network/file.ts'
import { readExclusions } from '../../../../protocol/network/file-exclusions.ts'
import type { FileParcel } from '../../../../protocol/network/file-wire.ts'
import { problemText } from '../../../network/maintainers/errors.ts'
import { viewExclusion } from '../../../network/maintainers/maintainers.ts'
import { createVerify } from '../../../network/p2p/identity.ts'
import type { Invocation } from '../../command/command.ts'
import { printFields } from '../../format/table.ts'
import { plain } from '../../format/text.ts'
import { type Output, printJson } from '../../terminal/output.ts'
import { givenFile } from './files.ts'

export async function checkFile(invocation: Invocation<object>): Promise<void> {
  const parcel = await givenFile(invocation.args[0], invocation)
  if (invocation.output.json) return printJson(invocation.output, fileJson(parcel))
  showFile(invocation.output, parcel)
}

/** A network file as `--json` prints it. */
export function fileJson(parcel: FileParcel) {
  const { exclusions: _, keepers, ...rest } = parcel.file
  const signed = signersOf(parcel)
  const problem = unfinished(parcel, createVerify())
  return {
    ...rest,
    keepers,
    signed,
    exclusions: exclusionsOf(parcel).map(viewExclusion),
    isFinished: problem === undefined,
    ...(problem === undefined ? {} : { problem: problemText(problem) })
  }
}

function signersOf(parcel: FileParcel): PeerId[] {
  const maintainers = new Set([...parcel.file.keepers, ...(parcel.before?.file.keepers ?? [])])
  return [...signaturesOf(parcel, [...maintainers], createVerify()).keys()]
}

function exclusionsOf({ list, file }: FileParcel) {
  const read = list === undefined ? [] : readExclusions(list, file)
  return Array.isArray(read) ? read : []
}

export function showFile({ out, err }: Output, parcel: FileParcel): void {
  const { file, before } = parcel
  const signed = new Set(signersOf(parcel))
  const maintainerLine = (maintainer: PeerId): string =>
    `${maintainer}${signed.has(maintainer) ? out.colors.green('  signed') : ''}`
  const leaving = before?.file.keepers.filter((maintainer) => !file.keepers.includes(maintainer)) ?? []
  const exclusions = exclusionsOf(parcel).map(({ peer, why, untilMs, proof }) => {
    const ground = proof === undefined ? 'without a proof' : 'with a proof'
    return `${peer} until ${day(untilMs)}, ${ground}: ${plain(why)}`
  })
  printFields(out, {
    network: `${file.network}, version ${file.version} of ${day(file.madeAt)}; the next one is due on ${day(file.endsAt)}`,
    maintainers: file.keepers.map(maintainerLine).join('\n'),
    leaving: leaving.map(maintainerLine).join('\n'),
    'signatures needed': `${file.threshold} of ${file.keepers.length}`,
    'bootstrap nodes': file.seeds.map(seedText).join('\n') || 'none: new nodes need another way to join',
    strangers: `get ${file.rules.strangersPercent} % of the time while others wait`,
    excluded: exclusions.join('\n'),
    changes: before === undefined ? '' : changes(before.file, file).join('\n')
  })
  const problem = unfinished(parcel, createVerify())
  if (problem === undefined) err.line('enough maintainers have signed: it can be published')
  else err.line(`incomplete: ${problemText(problem)}`)
}

/** What a maintainer should look at before signing. */
function changes(before: NetworkFile, file: NetworkFile): string[] {
  const differences = (name: string, old: readonly string[], now: readonly string[]): string[] => [
    ...now.filter((one) => !old.includes(one)).map((one) => `new ${name}: ${one}`),
    ...old.filter((one) => !now.includes(one)).map((one) => `removed ${name}: ${one}`)
  ]
  const rows = [
    ...differences('maintainer', before.keepers, file.keepers),
    ...differences('bootstrap node', before.seeds.map(seedText), file.seeds.map(seedText)),
    ...(before.threshold === file.threshold ? [] : [`${file.threshold} signatures needed, was ${before.threshold}`]),
    ...(before.rules.strangersPercent === file.rules.strangersPercent
      ? []
      : [`strangers get ${file.rules.strangersPercent} %, was ${before.rules.strangersPercent} %`]),
    ...(Buffer.from(before.exclusions ?? []).equals(file.exclusions ?? new Uint8Array()) ? [] : ['the exclusion list'])
  ]
  return rows.length === 0 ? ['only the dates'] : rows
}

function seedText({ peer, address }: Seed): string {
  return `${plain(address)}  ${peer}`
}

function day(at: number): string {
  const date = new Date(at)
  return Number.isNaN(date.getTime()) ? 'an invalid date' : date.toISOString().slice(0, 10)
}
