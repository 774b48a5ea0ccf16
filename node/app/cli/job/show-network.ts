/** `swarm job show --network`: shows how a job's members connected to each other. */
import type { JobNetwork, JobView } from '../../../jobs/job.ts'
import { type CandidateView, describePairPath, relayDisplayName } from '../../../network/paths/view.ts'
import { table } from '../../format/table.ts'
import { withProviderName, plain } from '../../format/text.ts'
import { bandwidth, shortPeer } from '../../format/units.ts'
import type { Output, Sink } from '../../terminal/output.ts'

/**
 * One member's (`peer`) report on its connection to another member (`pair.peer`). `pair.used` is the index of the
 * candidate address in use.
 */
type Path = JobNetwork['paths'][number]

export function printNetwork({ out, err }: Output, { view, network }: { view: JobView; network?: JobNetwork }): void {
  const { paths = [], untold: missingReports = [] } = network ?? {}
  const nameOf = (peer: string): string =>
    plain(view.members.find((each) => each.peer === peer)?.name ?? shortPeer(peer))
  if (paths.length > 0) out.line(networkText(out, view.attempt, paths, nameOf))
  for (const { peer, reason } of missingReports.filter(({ attempt }) => attempt === view.attempt))
    err.line(`${nameOf(peer)} did not report its connections: ${plain(reason)}`)
  if (paths.length > 0 || missingReports.length > 0) return
  err.line(
    view.nodes === 1 && view.members.length < 2
      ? 'this job runs on one provider, so there are no connections between providers'
      : 'no provider has reported its connections yet'
  )
}

/** Formats the paths of the current attempt, plus pairs whose last try, in an earlier attempt, failed to connect. */
export function networkText(
  sink: Sink,
  currentAttempt: number,
  paths: readonly Path[],
  nameOf: (peer: string) => string
): string {
  const latest = new Map(paths.toSorted((a, b) => a.attempt - b.attempt).map((path) => [directionKey(path), path]))
  const shown = paths
    .filter(
      (path) =>
        path.attempt === currentAttempt || (path.pair.state === 'failed' && latest.get(directionKey(path)) === path)
    )
    .toSorted((a, b) => a.attempt - b.attempt || pairKey(a).localeCompare(pairKey(b)))
  const columns = [
    { head: ' ' },
    { head: 'WAY', least: 8 },
    { head: 'ADDRESS', least: 12 },
    { head: 'ROUND TRIP', right: true },
    { head: 'BANDWIDTH', right: true },
    { head: 'LOSS', leaveOut: 2, right: true },
    { head: 'MTU', leaveOut: 1, right: true }
  ]
  // Bandwidth is measured by the receiver, so read it from the report for the opposite direction.
  const sendRate = ({ peer, pair }: Path): string => {
    const reversePath = latest.get(`${pair.peer} ${peer}`)
    const mbps = reversePath?.attempt === currentAttempt ? reversePath.pair.receiveMbps : undefined
    return mbps === undefined ? 'unknown' : bandwidth(mbps)
  }
  const rows = shown.flatMap((path) =>
    path.pair.candidates.map((candidate, index) => {
      const isUsed = index === path.pair.used
      return [isUsed ? '  ●' : '   ', ...candidateCells(candidate, isUsed, sendRate(path), nameOf)]
    })
  )
  // Render all pairs as one table so that the columns align, then insert each pair's heading above its rows.
  const [head = '', ...lines] = table(sink, columns, rows).split('\n')
  const blocks = shown.map((path) => {
    const heading = headingOf(sink, path, path.attempt === currentAttempt, nameOf)
    return [heading, ...lines.splice(0, path.pair.candidates.length)].join('\n')
  })
  return [...(rows.length === 0 ? [] : [head]), ...blocks].join('\n')
}

function directionKey({ peer, pair }: Path): string {
  return `${peer} ${pair.peer}`
}

/** The same key for both directions, so that they sort next to each other. */
function pairKey({ peer, pair }: Path): string {
  return [peer, pair.peer].sort().join(' ')
}

function headingOf(
  { colors }: Sink,
  { attempt, peer, pair }: Path,
  isCurrent: boolean,
  nameOf: (peer: string) => string
): string {
  const paint = { up: colors.green, searching: colors.yellow, failed: colors.red }[pair.state]
  const isExplained = pair.state !== 'failed' && pair.why !== ''
  return [
    `${isCurrent ? '' : `attempt ${attempt}: `}${colors.bold(`${nameOf(peer)} → ${nameOf(pair.peer)}`)}`,
    paint(withProviderName(plain(describePairPath(pair, nameOf)), nameOf(peer))),
    ...(isExplained ? [colors.dim(plain(pair.why))] : []),
    ...(pair.state === 'up' && pair.mtu > 0 ? [colors.dim(`tunnel MTU ${pair.mtu}`)] : [])
  ].join('  ')
}

const CANDIDATE_LABELS: Readonly<Record<Exclude<CandidateView['kind'], 'relay'>, string>> = {
  lan: 'local network',
  public: 'public',
  mapped: 'through NAT'
}

function candidateCells(
  candidate: CandidateView,
  isUsed: boolean,
  rate: string,
  nameOf: (peer: string) => string
): string[] {
  const { kind, address, port, rttMs, loss, mtu } = candidate
  const noRttText = isUsed ? 'not measured' : 'no answer'
  const host = address.includes(':') ? `[${address}]` : address
  return [
    kind === 'relay' ? `relay ${plain(relayDisplayName(candidate, nameOf))}` : CANDIDATE_LABELS[kind],
    plain(`${host}:${port}`),
    rttMs === undefined ? noRttText : `${rttMs.toFixed(1)} ms`,
    isUsed ? rate : '',
    loss === undefined ? '' : `${Math.round(loss * 100)} %`,
    mtu === undefined || mtu === 0 ? '' : String(mtu)
  ]
}
