/** `swarm provider history`: lists the jobs that ran on this machine in a month, with totals per requester. */
import { csvLine } from '../../../core/text/csv.ts'
import { isMemberEntry } from '../../../core/text/only.ts'
import type { ContactedView, HostedView } from '../../../jobs/node.ts'
import { responseJson } from '../../http/client.ts'
import type { Invocation } from '../../command/command.ts'
import { connect } from '../../connection/connect.ts'
import { monthOf } from '../../command/month.ts'
import { printTable } from '../../format/table.ts'
import { plain } from '../../format/text.ts'
import { bytes, count, credits, dateTime, duration, HOUR_MS, shortPeer } from '../../format/units.ts'
import { printJson } from '../../terminal/output.ts'
import { decimalOf, formatTotal } from '../../../core/text/money.ts'
import { totalCost } from '../../job-text/cost.ts'

const GB = 1e9

/** One requester's usage of this machine in a month. */
interface RequesterUsage {
  who: string
  jobs: number
  hours: number
  gpuHours: number
  cpuHours: number
  trafficGb: number
  credits: number
}

export async function showHosted(invocation: Invocation<{ month?: string; csv?: true }>): Promise<void> {
  const { flags, output } = invocation
  const month = monthOf(flags.month, new Date())
  const client = await connect(invocation)
  const { peer } = await responseJson(client.status.$get())
  const query = { fromAt: String(month.fromAt), toAt: String(month.toAt) }
  // `hosts` are the internet hosts that this node contacted for jobs.
  const { jobs, hosts: contacted = [] } = await responseJson(client.provider.history.$get({ query }))
  const hosts = contacted.map((row) => ({ ...row, who: requesterLabel(row, peer) }))
  const byLease = Map.groupBy(hosts, leaseKeyOf)
  const rows = jobs.map((job) => ({
    ...job,
    who: requesterLabel(job, peer),
    hosts: byLease.get(leaseKeyOf(job)) ?? []
  }))
  const people = usageByRequester(rows)
  if (output.json) return printJson(output, { month: month.name, people, jobs: rows.map(toCsvRecord), hosts })
  const { out, err } = output
  if (flags.csv === true) {
    out.line(csvLine(Object.keys(CSV_COLUMNS)))
    for (const row of rows.map(toCsvRecord))
      out.line(csvLine(Object.values(row).map((value) => (typeof value === 'string' ? plain(value) : value))))
    return
  }
  if (rows.length === 0) {
    err.line(`no jobs ran here in ${month.name}`)
    return printHosts(output, hosts, rows)
  }
  const sizeOf = (size: number | undefined): string => (size === undefined ? '' : bytes(size))
  const hasMoney = rows.some(({ money }) => money !== undefined)
  printTable(out, rows, [
    { head: 'ENDED', cell: ({ endedAt }) => dateTime(endedAt) },
    { head: 'WHO', least: 6, cell: shownName },
    { head: 'JOB', least: 6, cell: ({ name }) => plain(name) },
    { head: 'TIME', right: true, cell: ({ ranMs }) => duration(ranMs) },
    { head: 'GPUS', leaveOut: 4, cell: ({ gpus }) => gpus.map(plain).join(', ') },
    { head: 'CORES', right: true, leaveOut: 3, cell: ({ cpuMs }) => (cpuMs === undefined ? '' : duration(cpuMs)) },
    { head: 'TRAFFIC', right: true, leaveOut: 2, cell: (row) => sizeOf(trafficOf(row)) },
    { head: 'DISK', right: true, leaveOut: 1, cell: (row) => sizeOf(diskOf(row)) },
    { head: 'CREDITS', right: true, cell: ({ amountMicro }) => credits(amountMicro) },
    ...(hasMoney ? [{ head: 'CHARGED', right: true, cell: moneyText }] : [])
  ])
  printHosts(output, hosts, rows)
  err.line()
  for (const { who, jobs: jobCount, hours } of people) {
    const name = rows.find(({ requester }) => requester === who)?.knownAs ?? who
    const charged = chargedText(rows.filter((row) => row.who === who))
    err.line(`${plain(name)}: ${count(jobCount, 'job')}, ${duration(hours * HOUR_MS)}, ${charged}`)
  }
  if (hasMoney) err.line('for what is still unpaid: swarm earnings')
}

/** Formats the total charges, such as `2.37 USD and 2 credits`. */
export function chargedText(rows: ReadonlyArray<Pick<HostedView, 'amountMicro' | 'money'>>): string {
  const inMoney = rows.flatMap(({ money }) =>
    money === undefined ? [] : { amountMicro: money.micro, payment: { currency: money.currency } }
  )
  return plain(totalCost([...inMoney, ...rows.map(({ amountMicro }) => ({ amountMicro }))]))
}

function moneyText({ money }: HostedView): string {
  return money === undefined ? '' : formatTotal(money.micro, money.currency)
}

type Row = HostedView & { who: string; hosts: ContactedView[] }

function printHosts(
  { out }: Invocation<unknown>['output'],
  hosts: Array<ContactedView & { who: string }>,
  jobs: Row[]
): void {
  if (hosts.length === 0) return
  const names = new Map(jobs.map((job) => [leaseKeyOf(job), job.name]))
  out.line()
  printTable(out, hosts, [
    { head: 'CONTACTED', leaveOut: 1, cell: ({ firstAt }) => dateTime(firstAt) },
    { head: 'WHO', least: 6, cell: shownName },
    { head: 'JOB', least: 6, cell: (row) => plain(names.get(leaseKeyOf(row)) || row.job) },
    { head: 'HOST', cell: ({ host }) => plain(host) },
    { head: 'RECEIVED', right: true, cell: ({ receivedBytes }) => bytes(receivedBytes) },
    { head: 'SENT', right: true, cell: ({ sentBytes }) => bytes(sentBytes) }
  ])
}

function leaseKeyOf({ job, attempt, requester }: HostedView | ContactedView): string {
  return `${job}/${attempt}/${requester}`
}

/**
 * A friend's or member's name, or else the peer ID. Scripts group by this value, so it is never a name that the
 * requester can change.
 */
function requesterLabel({ friend, knownAs = '', requester }: HostedView | ContactedView, self: string): string {
  if (friend === undefined && isMemberEntry(knownAs)) return knownAs
  return friend ?? (requester === self ? 'this node' : requester)
}

function shownName({ who, knownAs, requester }: Pick<Row, 'who' | 'knownAs' | 'requester'>): string {
  return plain(who === requester ? (knownAs ?? shortPeer(who)) : who)
}

/** The CSV columns, in spreadsheet-friendly units such as hours, GB and credits. */
const CSV_COLUMNS: Readonly<Record<string, (row: Row) => string | number | undefined>> = {
  who: ({ who }) => who,
  job: ({ name }) => name,
  started: ({ startedAt }) => new Date(startedAt).toISOString(),
  ended: ({ endedAt }) => new Date(endedAt).toISOString(),
  hours: ({ ranMs }) => rounded(ranMs / HOUR_MS),
  gpus: ({ gpus }) => gpus.join(' '),
  cpuHours: ({ cpuMs }) => cpuMs && rounded(cpuMs / HOUR_MS),
  trafficGb: (row) => inGb(trafficOf(row)),
  diskGb: (row) => inGb(diskOf(row)),
  credits: ({ amountMicro }) => rounded(amountMicro / 1e6),
  end: ({ cause }) => cause,
  hosts: ({ hosts }) => [...new Set(hosts.map(({ host }) => host))].join(' '),
  charged: ({ money }) => money && decimalOf(money.micro),
  currency: ({ money }) => money?.currency,
  knownAs: ({ knownAs }) => knownAs
}

function toCsvRecord(row: Row): Record<string, string | number | undefined> {
  return Object.fromEntries(Object.entries(CSV_COLUMNS).map(([name, valueOf]) => [name, valueOf(row)]))
}

function usageByRequester(rows: readonly Row[]): RequesterUsage[] {
  const byRequester = Map.groupBy(rows, ({ who }) => who)
  return [...byRequester]
    .map(([who, requesterRows]) => {
      const sum = (value: (row: Row) => number): number =>
        rounded(requesterRows.reduce((total, row) => total + value(row), 0))
      const hoursOf = ({ ranMs }: Row): number => ranMs / HOUR_MS
      return {
        who,
        jobs: new Set(requesterRows.map(({ job }) => job)).size,
        hours: sum(hoursOf),
        gpuHours: sum((row) => hoursOf(row) * row.gpus.length),
        cpuHours: sum(({ cpuMs = 0 }) => cpuMs / HOUR_MS),
        trafficGb: sum((row) => (trafficOf(row) ?? 0) / GB),
        credits: sum(({ amountMicro }) => amountMicro / 1e6)
      }
    })
    .sort((a, b) => b.hours - a.hours)
}

/** The job's own traffic, plus the node's traffic on its behalf. */
function trafficOf(row: Row): number | undefined {
  if (row.receivedBytes === undefined && row.hosts.length === 0) return undefined
  return [row, ...row.hosts].reduce((sum, { receivedBytes = 0, sentBytes = 0 }) => sum + receivedBytes + sentBytes, 0)
}

function diskOf({ diskMib }: HostedView): number | undefined {
  return diskMib && diskMib * 2 ** 20
}

function inGb(size: number | undefined): number | undefined {
  return size && rounded(size / GB)
}

function rounded(value: number): number {
  return Number(value.toFixed(6))
}
