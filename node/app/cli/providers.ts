/** `swarm providers`: searches the network, and prints the providers that match the flags. */
import type { ProviderListing } from '../../jobs/node.ts'
import { responseJson } from '../http/client.ts'
import type { Invocation } from '../command/command.ts'
import { ensureNode, waitForProviders } from '../connection/background.ts'
import { findNode } from '../connection/connect.ts'
import { coresAndMemory, units } from '../format/gpus.ts'
import { type ColumnOf, printTable } from '../format/table.ts'
import { refusalLines, searchLine } from '../job-text/refusals.ts'
import { plain } from '../format/text.ts'
import { ago, count, bytes, priceText, duration, hours, shortPeer } from '../format/units.ts'
import { printJson, type Sink } from '../terminal/output.ts'
import type { FieldFlags } from '../../jobs/fields/parts.ts'
import { MINIMA, readNeeds } from '../submit/job/needs.ts'
import { readInteger } from '../submit/job/values.ts'
import { sandboxLines } from '../format/sandbox.ts'
import { poolLine, unitCounts, withoutPoolProviders } from '../format/pools.ts'

export interface ProvidersFlags extends FieldFlags {
  limit?: string
  wide?: true
  measure?: true
}

const ADVERTS_NOTE =
  'these are adverts, which may be out of date; `swarm machines` has the current state and your price'

export async function showProviders(invocation: Invocation<ProvidersFlags>): Promise<void> {
  const { output } = invocation
  const hasGpuFilter = MINIMA.some((key) => invocation.flags[key] !== undefined)
  const flags = hasGpuFilter ? { gpus: '1', ...invocation.flags } : invocation.flags
  const needs = {
    ...readNeeds(flags),
    ...(flags.cpus === undefined ? { cpus: 0 } : {}),
    ...(flags.memory === undefined ? { memoryMib: 0 } : {}),
    termMs: 1
  }
  const searchNeeds = needs.gpus === undefined ? { ...needs, acceptClaimed: true } : needs
  const limit = flags.limit === undefined ? undefined : readInteger('--limit', flags.limit, 1, 1024)
  const node = await findNode(invocation.flags, invocation.env)
  const client = await ensureNode(node, invocation)
  await waitForProviders(client, node, output.err)
  const found = await responseJson(
    client.providers.search.$post({ json: { needs: searchNeeds, limit, measure: flags.measure } })
  )
  if (output.json) return printJson(output, found)
  const { out, err } = output
  const shown = flags.wide === true ? found.providers : withoutPoolProviders(found.providers)
  if (shown.length > 0) printTable(out, shown, columnsOf(out, flags.wide === true))
  for (const { advert, pool } of shown)
    if (pool !== undefined) err.line(`pool ${plain(advert.name)}: ${poolLine(pool)}`)
  for (const line of sandboxLines(shown.map(({ advert }) => advert))) err.line(line)
  for (const text of found.providers.flatMap(doubleLeaseText)) err.line(err.colors.yellow(text))
  const { connectedPeers, pools = [] } = await responseJson(client.status.$get())
  const hidden = found.providers.length - shown.length
  err.line(err.colors.dim(searchLine({ seen: found.seen - hidden, matched: found.matched - hidden }, connectedPeers)))
  if (shown.length > 0) err.line(err.colors.dim(ADVERTS_NOTE))
  for (const line of refusalLines({ refusals: found.unfit }, '')) err.line(`  ${line}`)
  for (const failure of flags.wide === true ? found.failed : briefFailures(found.failed))
    err.line(`${err.colors.yellow('not queried:')} ${plain(failure)}`)
  if (found.seen === 0) {
    const isFiltered = needs.gpus !== undefined || needs.region !== ''
    for (const { name } of isFiltered ? [] : pools)
      err.line(`pool ${plain(name)} has joined; if it has just started, it is listed in a few seconds`)
    const filterHint = isFiltered ? 'without these flags all providers are listed; ' : ''
    const dryRunHint =
      connectedPeers > 0 ? '`swarm run --dry-run -- true` asks the connected nodes for their reasons; ' : ''
    err.line(`${err.colors.dim('→')} ${filterHint}${dryRunHint}\`swarm peers\` shows this node's connections`)
  }
}

function columnsOf({ colors }: Sink, isWide: boolean): Array<ColumnOf<ProviderListing>> {
  const baseColumns: Array<ColumnOf<ProviderListing>> = [
    {
      head: 'PROVIDER',
      least: isWide ? 6 : 10,
      cell: ({ advert, self, friend, pool }) =>
        `${plain(advert.name)}${pool === undefined ? '' : ' (pool)'}${self ? colors.dim(' (this node)') : ''}${friend === undefined ? '' : `, owned by ${plain(friend)}`}`
    },
    { head: 'PEER', cell: ({ peer }) => (isWide ? peer : shortPeer(peer)) },
    {
      head: 'UNITS',
      least: 10,
      leaveOut: 10,
      cell: ({ advert }) => units(advert.units.map((unit) => ({ ...unit, model: plain(unit.model) })))
    },
    { head: 'FREE', right: true, leaveOut: 8, cell: (listing) => freeText(unitCounts(listing)) },
    { head: 'CORES, MEMORY', leaveOut: 5, cell: ({ advert }) => coresAndMemory(advert.units) },
    { head: 'REGION', leaveOut: 7, cell: ({ advert }) => plain(advert.region) },
    {
      head: 'PRICE/h',
      right: true,
      leaveOut: 9,
      cell: ({ advert }) => priceText(advert.priceMicroPerGpuHour, advert.payment?.currency)
    },
    { head: 'RAY', leaveOut: 4, cell: ({ advert }) => plain(advert.versions.ray) },
    {
      head: 'PYTHON',
      leaveOut: 3,
      cell: ({ advert: { versions } }) => plain([versions.python, ...((isWide && versions.pythons) || [])].join(', '))
    },
    { head: 'SEEN', leaveOut: 6, cell: ({ issuedAt }) => ago(issuedAt, Date.now()) }
  ]
  const freeText = ({ free, all }: { free: number; all: number }): string =>
    free === 0 ? colors.yellow(`0/${all}`) : `${free}/${all}`
  if (!isWide) return baseColumns
  return [
    ...baseColumns,
    { head: 'DISK', leaveOut: 2, right: true, cell: ({ advert }) => bytes(advert.diskMib * 2 ** 20) },
    { head: 'ALLOWANCE', leaveOut: 6, right: true, cell: allowanceText },
    { head: 'YOUR JOBS', leaveOut: 5, right: true, cell: ({ known }) => jobsText(known) },
    { head: 'USED', leaveOut: 4, right: true, cell: ({ known }) => (known === undefined ? '' : hours(known.unitMs)) },
    {
      head: 'SPEED',
      leaveOut: 4,
      right: true,
      cell: ({ known }) => (known?.speed === undefined ? '' : `${known.speed.toFixed(1)}×`)
    },
    { head: 'MEASURED', leaveOut: 4, cell: ({ measured }) => measuredText(measured) },
    { head: 'MACHINE', leaveOut: 1, least: 20, cell: ({ advert }) => machineNotesText(advert.notes) }
  ]
}

/**
 * This node's allowance at the provider (`roomMs`): how much compute time its jobs get with priority over strangers'
 * when capacity is short.
 */
function allowanceText({ self, roomMs = 0 }: ProviderListing): string {
  return self ? '' : roomMs === 0 ? '–' : hours(roomMs)
}

/**
 * The number of this node's jobs that ran on the provider, and how many were lost. A listing's `known` field is this
 * node's history with that provider.
 */
function jobsText(history: ProviderListing['known']): string {
  if (history === undefined) return '–'
  return history.lost === 0 ? `${history.jobs}` : `${history.jobs}, ${history.lost} lost`
}

const VERDICTS = {
  fits: '',
  unknown: '',
  busy: ', busy',
  slow: ', too slow for its model',
  wrong: 'wrong results'
} as const

/** The matrix multiplication benchmark: the speed of each unit, with all units running at once. */
function measuredText(measured: ProviderListing['measured']): string {
  if (measured === undefined) return ''
  const { verdict, teraflops } = measured
  return `${verdict === 'wrong' ? '' : `${teraflops.toPrecision(2)} TFLOPS`}${VERDICTS[verdict]}`
}

/**
 * Collapses the failures to query "holders" (nodes that store provider records in the DHT) into one line. Nodes that
 * have left are still queried for a while, and a pool leaves many such nodes behind.
 */
function briefFailures(failed: readonly string[]): string[] {
  const others = failed.filter((failure) => !failure.startsWith('holder '))
  const departedCount = failed.length - others.length
  return departedCount === 0
    ? others
    : [...others, `${count(departedCount, 'node')} that may have left (--wide shows the errors)`]
}

/** Explains why a provider is ranked last: `broken` is a proven double lease. */
function doubleLeaseText({ advert, broken }: ProviderListing): string[] {
  if (broken === undefined) return []
  const [from, until] = [broken.at, broken.untilAt].map((at) => new Date(at).toISOString().slice(0, 10))
  const violation = `leased ${plain(broken.unit)} to two jobs at the same time on ${from}, for ${duration(broken.forMs)}`
  return [`${plain(advert.name)} ${violation}: it is ranked last until ${until}`]
}

/** The CPU, driver, compute capability and similar details, as reported by the provider. */
function machineNotesText(notes: Record<string, string>): string {
  return Object.entries(notes)
    .map(([name, value]) => plain(`${name} ${value}`))
    .join('; ')
}
