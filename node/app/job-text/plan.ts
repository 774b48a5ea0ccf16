/** Formats a job's plan as a table: the bids, their prices, and the chosen providers. */
import { type Link, worstOf } from '../../../protocol/market/links.ts'
import { DataFiles } from '../../../protocol/messages/messages.ts'
import type { PlanRow } from '../../../protocol/requester/job.ts'
import { CONFIG_TABLE } from '../../core/config/table.ts'
import type { PlannedRange } from '../../../protocol/requester/payment/prices.ts'
import type { LogEvent } from '../../core/events/events.ts'
import type { JobMember } from '../../jobs/job.ts'
import { tableOf } from '../format/table.ts'
import { expectedTime, runTimeText } from '../format/running-time.ts'
import { plain } from '../format/text.ts'
import { bandwidth, bytes, count, duration, listed, priceText, roughly, shortPeer } from '../format/units.ts'
import type { Sink } from '../terminal/output.ts'
import { roleNames } from './text.ts'
import { relationWord } from '../format/relation.ts'
import { sandboxLines } from '../format/sandbox.ts'
import { splitLines } from '../format/split.ts'
import type { TokenRate } from '../../../protocol/market/token-rate.ts'
import { costLines, rangeLines } from './cost.ts'
import { planPriceLines } from './prices.ts'
import { SURVIVED_OUTAGE_MS } from '../../../protocol/fit/outage.ts'
import { MAX_UNPAID_MS } from '../../../protocol/payment/channel.ts'
import { paceWarning } from './pace.ts'

export type { PlanRow }

/** Printed with the plan of a job whose requirements or image need a minimum NVIDIA driver or certain GPUs. */
function driverLine(reason: string, dependencyKind?: DependencyKind): string {
  const flags = dependencyKind === 'image' ? '--min-cuda 0' : '--min-driver 0 --min-compute 0'
  return `${plain(reason)}; other providers are excluded (${flags} accepts any)`
}

/**
 * The kind of dependency that providers may have to download or build first: Python packages, a container image or
 * Debian packages.
 */
export type DependencyKind = 'packages' | 'image' | 'apt'

/** @param event a `job:planned` event */
export function dependencyKindOf(event: Partial<LogEvent> = {}): DependencyKind | undefined {
  if (event['image'] !== undefined) return 'image'
  if (event['apt'] !== undefined) return 'apt'
  return event['requirements'] === undefined ? undefined : 'packages'
}

/** Explains how the saved files of a restartable job are replicated. */
export function savedLine(rows: readonly PlanRow[]): string {
  const chosen = rows.filter(({ role }) => role === 'member')
  const where = chosen.length === 1 ? 'this machine' : 'a second provider'
  const pause = chosen.length === 1 ? '; backups pause while this machine is offline' : ''
  return `saved files are copied to ${where} and restored if the job restarts: up to ${Number(CONFIG_TABLE.savedMib.default) / 1024} GiB, unless its --max-saved is lower${pause}`
}

/**
 * Notes on chosen providers that cannot stream datasets. Streaming means listing all files up front, and blocking reads
 * until the data arrives.
 */
export function dataLines(rows: readonly PlanRow[]): string[] {
  const names = rows
    .filter(({ role, versions }) => role === 'member' && versions.dataFiles === DataFiles.whole)
    .map(({ name }) => plain(name))
  return names.length === 0 ? [] : [`the program starts once all its data has been transferred to ${listed(names)}`]
}

function pathLines(rows: readonly PlanRow[]): string[] {
  const names = rows.filter(({ role, lacksPaths }) => role !== 'reserve' && lacksPaths).map(({ name }) => plain(name))
  if (names.length === 0) return []
  return [`${listed(names)} cannot mount your paths, so the job has another working directory and $HOME there`]
}

function sharingLines(rows: readonly PlanRow[]): string[] {
  const names = rows
    .filter(({ role, lacksSharing }) => role !== 'reserve' && lacksSharing)
    .map(({ name }) => plain(name))
  if (names.length === 0) return []
  return [`${listed(names)} cannot share a directory, so no provider sees the files that another writes`]
}

function syncLine(mode: string, rows: readonly PlanRow[]): string {
  if (rows.filter(({ role }) => role === 'member').length === 1) return '--sync has no effect on one provider'
  const behavior =
    mode === 'local' ? 'take local steps and exchange updates in the background' : 'exchange 4-bit gradients'
  return `--sync ${mode}: the providers ${behavior}, so the result differs from that of plain DDP`
}

/** The slowest link between the chosen providers, if earlier jobs have measured any. */
function linkLines(rows: readonly PlanRow[]): string[] {
  const chosen = rows.filter(({ role }) => role === 'member')
  const worst = worstOf(chosen.flatMap(({ link }) => link ?? []))
  if (worst === undefined) return []
  const unmeasuredNote = chosen.every(({ link }) => link?.peers === chosen.length - 1)
    ? ''
    : '; some links are not measured yet'
  const label = chosen.length === 2 ? 'link' : 'slowest link'
  return [`${label} between the providers in earlier jobs: ${linkText(worst)} round trip${unmeasuredNote}`]
}

/** `volume models: 3.5 GB on birch-otter, empty on amber-crane`. An empty default cache is omitted. */
function volumeLines(rows: readonly PlanRow[]): string[] {
  const states = rows
    .filter(({ role }) => role === 'member')
    .flatMap(({ name, volumes = [] }) => volumes.map((volume) => ({ ...volume, provider: plain(name) })))
  return [...Map.groupBy(states, ({ name }) => name)].flatMap(([name, copies]) => {
    if (copies.every(({ isDefault, sizeBytes }) => isDefault && sizeBytes === 0)) return []
    const sizes = copies.map(
      ({ sizeBytes, provider }) => `${sizeBytes === 0 ? 'empty' : bytes(sizeBytes)} on ${provider}`
    )
    return [`volume ${name}${copies[0]?.isDefault === true ? ' (~/.cache)' : ''}: ${sizes.join(', ')}`]
  })
}

function volumesOf({ volumes = [] }: PlanRow): string {
  return volumes.flatMap(({ name, sizeBytes }) => (sizeBytes === 0 ? [] : [name])).join(', ')
}

function linkText({ mbps, rttMs }: Link): string {
  return `${mbps === undefined ? '' : `${bandwidth(mbps)}, `}${Math.ceil(rttMs)} ms`
}

/** Notes for a model whose layers are split across providers. */
function splitNotes({ tokenRate, trustsMembers }: Partial<LogEvent>, rows: readonly PlanRow[]): string[] {
  const strangers = rows.filter(({ role, relation }) => role !== 'reserve' && relation === 'stranger')
  return splitLines({
    providers: rows.map(({ name }) => name),
    layers: rows.flatMap(({ layers }) => layers ?? []),
    tokenRate: tokenRate as TokenRate | undefined,
    strangers: trustsMembers === true ? strangers.map(({ name }) => name) : []
  })
}

/** How long the job survives while this machine is offline. Empty if it does for its whole time limit. */
function offlineLines(rows: readonly PlanRow[]): string[] {
  const chosen = rows.filter(({ role }) => role === 'member')
  const ms = Math.min(...chosen.map(({ survivesAbsenceMs = Infinity }) => survivesAbsenceMs))
  // The cost lines state the shorter limit of a paid job.
  if (ms === Infinity || chosen.some(({ payment }) => payment !== undefined)) return []
  return [`the job survives ${duration(ms)} without this machine; after that, it may be stopped`]
}

/** Says where a job that cannot restart survives less than five minutes without a link between its members. */
function outageLines(rows: readonly PlanRow[], range: PlannedRange | undefined): string[] {
  if (range === undefined && rows.filter(({ role }) => role === 'member').length < 2) return []
  const awarded = rows.filter(({ role }) => role !== 'reserve')
  const needsRenewals =
    awarded.some(({ payment, advanceMs }) => payment !== undefined && advanceMs === undefined) ||
    range?.highestCost.some(({ currency }) => currency !== undefined) === true
  if (!needsRenewals) return []
  return [
    `with a paid lease, the job survives less than ${duration(MAX_UNPAID_MS)} without a link between its providers, instead of ${duration(SURVIVED_OUTAGE_MS)}`
  ]
}

/** `6 GPUs: 4 on tower, 1 on desk, 1 on mini` */
function totalLine(totalGpus: number, rows: readonly PlanRow[]): string {
  const shares = rows.map(({ name, units }) => `${units.length} on ${plain(name)}`)
  return `${count(totalGpus, 'GPU')}: ${shares.join(', ')}`
}

/**
 * The notes printed with a plan.
 * @param isElastic whether the job may restart after losing a provider
 * @param isPerNode whether every member runs the program
 */
export function planNotes(
  planned: Partial<LogEvent>,
  rows: readonly PlanRow[],
  isElastic: boolean,
  isPerNode = false
): string[] {
  const { egress, data, driver, sync, totalGpus } = planned as Record<string, unknown>
  const pace = isPerNode ? paceWarning(rows, totalGpus !== undefined) : undefined
  return [
    ...(typeof totalGpus === 'number' ? [totalLine(totalGpus, rows)] : []),
    ...(pace === undefined ? [] : [pace]),
    ...costLines(rows, isElastic, planned),
    ...rangeLines(planned),
    ...planPriceLines(planned),
    ...offlineLines(rows),
    ...(isElastic ? [] : outageLines(rows, planned['range'] as PlannedRange | undefined)),
    ...(egress === 'internet' ? ['the program has internet access through these providers'] : []),
    ...sandboxLines(rows.filter(({ role }) => role === 'member' || role === 'spare')).map(
      (line) => `${line}; see --isolation`
    ),
    ...pathLines(rows),
    ...sharingLines(rows),
    ...splitNotes(planned, rows),
    ...linkLines(rows),
    ...volumeLines(rows),
    ...(data === true ? dataLines(rows) : []),
    ...(typeof driver === 'string' ? [driverLine(driver, dependencyKindOf(planned))] : []),
    ...(typeof sync === 'string' ? [syncLine(sync, rows)] : []),
    ...(isElastic ? [savedLine(rows)] : [])
  ]
}

/**
 * The plan table, with the best bid first. In a narrow terminal, columns with `leaveOut` may be dropped, and one with
 * `least` may be cut to that width.
 * @param members the chosen providers with their roles
 * @param dependencyKind the kind of dependency that providers may need to fetch first
 */
export function planTable(
  sink: Pick<Sink, 'colors'>,
  rows: readonly PlanRow[],
  members: readonly JobMember[],
  dependencyKind?: DependencyKind
): string {
  const { title, stateOf } = READINESS[dependencyKind ?? 'packages']
  const isTimeKnown = rows.some(({ expected }) => expected !== undefined)
  return tableOf(sink, rows, [
    { head: 'PROVIDER', least: 10, cell: ({ name }) => plain(name) },
    ...ownerColumn(sink, rows),
    { head: 'PEER', leaveOut: 1, cell: ({ peer }) => shortPeer(peer) },
    { head: 'UNITS', cell: unitsOf },
    { head: 'REGION', leaveOut: 2, cell: ({ region }) => plain(region) },
    { head: 'PRICE/h', right: true, cell: (row) => priceText(row.priceMicroPerGpuHour, row.payment?.currency) },
    ...(dependencyKind === undefined ? [] : [{ head: title.toUpperCase(), wraps: true, cell: stateOf }]),
    ...(rows.some((row) => volumesOf(row) !== '') ? [{ head: 'VOLUMES', leaveOut: 3, cell: volumesOf }] : []),
    ...(isTimeKnown ? [{ head: 'EST. TIME', leaveOut: 2, right: true, cell: expectedRunTimeText }] : []),
    ...(rows.some(({ link }) => link !== undefined)
      ? [{ head: 'LINK', leaveOut: 2, cell: ({ link }: PlanRow) => (link === undefined ? '' : linkText(link)) }]
      : []),
    { head: 'READY IN', leaveOut: 3, right: true, cell: readyIn },
    { head: 'CHOSEN', cell: (row) => chosenCell(sink, row, members) }
  ])
}

type HasRelation = Pick<JobMember, 'relation' | 'isNetworkMember'>

/**
 * A column that marks providers as mine, friend, member or stranger. Omitted for stored jobs that have not recorded
 * that.
 */
export function ownerColumn(
  { colors }: Pick<Sink, 'colors'>,
  rows: readonly HasRelation[]
): Array<{ head: string; cell: (row: HasRelation) => string }> {
  if (rows.every(({ relation }) => relation === undefined)) return []
  return [
    { head: 'OWNER', cell: (row) => (relationWord(row) === 'stranger' ? colors.yellow('stranger') : relationWord(row)) }
  ]
}

/** `stranger amber-newt`. The relation comes first, so that a provider cannot imitate it with its name. */
export function withRelation(name: string, provider: HasRelation): string {
  const relation = relationWord(provider)
  return relation === '' ? name : `${relation === 'mine' ? 'your machine' : relation} ${name}`
}

/** How long the program will probably run: `1 h (40 min to 90 min)`. */
function expectedRunTimeText({ expected }: PlanRow): string {
  return expected === undefined ? '' : runTimeText(expected)
}

/** The job's expected time on the chosen providers. They wait for each other, so the slowest one determines it. */
export function timeLine(rows: readonly PlanRow[]): string {
  const chosen = rows.filter(({ role }) => role === 'member')
  const startMs = Math.max(...chosen.map((row) => row.startWaitMs + row.transferMs))
  const [run] = chosen.flatMap(({ expected }) => expected ?? []).sort((a, b) => b.ms - a.ms)
  return expectedTime({ startMs, run, dataMs: Math.max(...chosen.map(({ dataMs = 0 }) => dataMs)) })
}

/** The estimate comes from the provider's earlier builds, since the size of this one is not known yet. */
function environmentStatus({ startWaitMs }: PlanRow): string {
  return startWaitMs === 0 ? 'ready' : `needs a build, usually ${roughly(startWaitMs)}`
}

function imageStatus({ imageBytes = 0, startWaitMs }: PlanRow): string {
  return imageBytes === 0 ? 'ready' : `downloads ${bytes(imageBytes)}, about ${roughly(startWaitMs)}`
}

/** A job with Debian packages may also need a Python environment. */
function aptStatus(row: PlanRow): string {
  return (row.imageBytes ?? 0) === 0 ? environmentStatus(row) : imageStatus(row)
}

/** The column title and per-provider status for each kind of dependency. */
const READINESS: Readonly<Record<DependencyKind, { title: string; stateOf: (row: PlanRow) => string }>> = {
  packages: { title: 'environment', stateOf: environmentStatus },
  image: { title: 'image', stateOf: imageStatus },
  apt: { title: 'packages', stateOf: aptStatus }
}

/**
 * The readiness of the chosen providers: `environment: ready on birch-otter; amber-crane needs a build, usually 30 s`,
 * or `image: ready on birch-otter; amber-crane downloads 3.5 GB, about 5 min`.
 */
export function readinessLine(rows: readonly PlanRow[], dependencyKind: DependencyKind): string {
  const { title, stateOf } = READINESS[dependencyKind]
  const chosen = rows.filter(({ role }) => role === 'member')
  const ready = chosen.filter((row) => stateOf(row) === 'ready').map(({ name }) => plain(name))
  const building = chosen.filter((row) => stateOf(row) !== 'ready').map((row) => `${plain(row.name)} ${stateOf(row)}`)
  const parts =
    ready.length === chosen.length
      ? ['ready']
      : ready.length === 0
        ? building
        : [`ready on ${ready.join(', ')}`, ...building]
  return `${title}: ${parts.join('; ')}`
}

function unitsOf({ units, model }: PlanRow): string {
  const claimed = units.some((unit) => unit.startsWith('claimed:')) ? ' (claimed)' : ''
  const name = units.every((unit) => unit.startsWith('cpu:')) ? 'CPU' : plain(model).toUpperCase()
  return `${units.length === 1 ? '' : `${units.length} × `}${name}${claimed}`
}

/** The time until the provider could begin, including the transfer of the archive. */
function readyIn({ startWaitMs, transferMs }: PlanRow): string {
  const ms = startWaitMs + transferMs
  return ms < 100 ? 'now' : duration(ms)
}

function chosenCell({ colors }: Pick<Sink, 'colors'>, row: PlanRow, members: readonly JobMember[]): string {
  const { role, failedAgoMs, isTrial } = row
  const member = members.find(({ peer }) => peer === row.peer)
  const failureNote = failedAgoMs === undefined ? '' : `ranked last: failed your job ${roughly(failedAgoMs)} ago`
  const trialNote = isTrial === true ? 'to measure its speed' : ''
  if (role === 'member')
    return [colors.green(['✓', ...(member === undefined ? [] : roleNames(member))].join(' ')), failureNote || trialNote]
      .join(' ')
      .trim()
  const text = [role === 'spare' ? 'spare' : '', failureNote].join(' ').trim()
  return text === '' ? '' : colors.dim(text)
}
