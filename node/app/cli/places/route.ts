/** Runs a command where the work that it names is: on this machine's node, or on the user's deputy. */
import { DeputyErrorCode } from '../../../deputies/errors.ts'
import { readRecord } from '../../apply/record.ts'
import type { Action } from '../../command/command.ts'
import { describeFailure, internalError, UsageError } from '../../command/errors.ts'
import { ExitCode } from '../../command/exit-codes.ts'
import { ensureNode } from '../../connection/background.ts'
import type { NodeLocation } from '../../connection/connect.ts'
import { isJobId } from '../../connection/resolve-job.ts'
import { plain } from '../../format/text.ts'
import { listed } from '../../format/units.ts'
import { DEPUTY } from '../../remote/commands.ts'
import { findHere, findNamed, type Named, type Place } from '../../remote/locate.ts'
import { runOnHost } from '../../remote/on-host.ts'
import { plainSink, printJson, rewriteMessages } from '../../terminal/output.ts'
import type { Naming, NamingInvocation } from './commands.ts'
import { type DeputyWork, openDeputyWork } from '../../remote/deputy-work.ts'
import { printChoice } from './named.ts'

interface Route {
  action: Action<object>
  invocation: NamingInvocation
  deputy: DeputyWork
}

export async function runInPlaceOf(
  naming: Naming,
  node: NodeLocation,
  action: Action<object>,
  invocation: NamingInvocation
): Promise<number | void> {
  const { flags, output } = invocation
  if (await isSurelyHere(naming, node, invocation)) return await action(invocation)
  using deputy = await openDeputyWork(node, invocation)
  if (deputy === undefined) return await action(invocation)
  const route = { action, invocation, deputy }
  const named: Named[] = []
  for (const name of naming.names) named.push(await findNamed(deputy, naming.kinds, name))
  if (flags.all === true) return await stopEverywhere(route, named)
  for (const each of named) printChoice(output.err, deputy, naming.command, each)
  const isAtDeputy = ({ place }: Named): boolean => place === 'deputy'
  if (naming.isLocalOnly === true) {
    const other = named.find(isAtDeputy)
    if (other !== undefined) throw localOnlyError(deputy, naming, other)
    return await action(invocation)
  }
  const [first] = named
  // Undoing needs only the job's ID.
  if (flags.undo === true && first?.place === 'deputy' && first.atDeputy?.kind === 'job')
    return await action({ ...invocation, args: [first.atDeputy.id] })
  const places = Map.groupBy(named, ({ name, place, isSure }): Place => {
    // Only the deputy can say why a deleted workload is gone. A typo does not have to start it.
    return place ?? (isSure && !deputy.hasDeleted(name) ? 'here' : 'deputy')
  })
  if (named.some(({ place, isSure }) => place === undefined && isSure)) deputy.printWarnings(output.err)
  if (places.size > 1) return await stopInBoth(route, places)
  return places.has('deputy') ? await runOnDeputy(route, named) : await action(invocation)
}

/** This machine's jobs must not wait for a silent host if they are named by their IDs. */
async function isSurelyHere({ command, names }: Naming, node: NodeLocation, invocation: NamingInvocation) {
  if (names.length === 0 || !names.every(isJobId)) return false
  const record = command === 'job apply' ? readRecord(node.dataDir, names[0] ?? '') : undefined
  if (record !== undefined && invocation.flags.undo === true) return true
  const client = await ensureNode(node, invocation)
  if (record !== undefined) return record.host !== DEPUTY
  return (await Promise.all(names.map(async (name) => await findHere(client, ['job'], name)))).every(Boolean)
}

function localOnlyError({ host }: DeputyWork, { command }: Naming, { name, atDeputy }: Named): UsageError {
  return new UsageError(
    `your deputy on ${host} manages ${plain(name)}, and \`swarm ${command}\` works only for this machine's jobs`,
    `open a shell with \`swarm exec ${atDeputy?.id}\`, or submit such a job with --no-deputy`
  )
}

async function runOnDeputy({ action, invocation, deputy }: Route, named: readonly Named[]): Promise<number | void> {
  const { apiSocket, ...flags } = invocation.flags
  const unknown = named.flatMap(({ name, place }) => (place === undefined ? `'${plain(name)}'` : []))
  if (flags.noDeputy === true && unknown.length === 0)
    throw new UsageError(
      `only your deputy on ${deputy.host} has the files and settings of that job`,
      'remove --no-deputy, or submit the original command with it'
    )
  if (deputy.view.state === 'silent') invocation.output.err.line(`waiting for ${deputy.host} …`)
  // The flag names the node that reaches the deputy, and would hide the proxy's socket.
  const env = { ...invocation.env, ...(apiSocket !== undefined && { SWARM_API_SOCKET: apiSocket }) }
  try {
    return await runOnHost(DEPUTY, action, { ...invocation, flags, env })
  } catch (cause) {
    const { code } = describeFailure(cause)
    if (code !== DeputyErrorCode.unreachable && code !== DeputyErrorCode.refused) throw cause
    const problem =
      unknown.length === 0 ? deputy.problem : `${listed(unknown)} is not on this machine, and ${deputy.problem}`
    throw internalError(code, problem, 'try again later; `swarm ps` shows what your deputy reported last', { cause })
  }
}

/** `swarm cancel --all`, where a name means all work of that name. */
async function stopEverywhere(route: Route, named: readonly Named[]): Promise<number | void> {
  const { deputy, action, invocation } = route
  const here = named.filter((each) => each.here !== undefined)
  const atDeputy = named.filter((each) => each.atDeputy !== undefined || each.here === undefined || !each.isSure)
  const isIdle = deputy.isReportCurrent && deputy.view.report?.isBusy !== true
  if (named.length === 0 ? isIdle : atDeputy.length === 0) return await action(invocation)
  if (named.length > 0 && here.length === 0) return await runOnDeputy(route, named)
  return await stopInBoth(
    route,
    new Map([
      ['here', here],
      ['deputy', atDeputy]
    ])
  )
}

/** Runs `swarm cancel` once in each place, and joins what `--json` prints. */
async function stopInBoth(route: Route, places: ReadonlyMap<Place, readonly Named[]>): Promise<number> {
  const { action, invocation, deputy } = route
  const { output } = invocation
  // A typo must stop nothing, so its place goes first. Otherwise a silent host must not keep local jobs running.
  const hasUnknown = places.get('deputy')?.some(({ place }) => place === undefined) === true
  const joined: Record<string, unknown[]> = { jobs: [] }
  let exitCode: number = ExitCode.ok
  for (const place of hasUnknown ? (['deputy', 'here'] as const) : (['here', 'deputy'] as const)) {
    const named = places.get(place) ?? []
    let json = ''
    const out = output.json ? plainSink((text) => (json += text)) : output.out
    const part = { ...invocation, args: named.map(({ name }) => name), output: { ...output, out } }
    output.err.line(place === 'here' ? 'on this machine:' : `on ${deputy.host}:`)
    const code = await (place === 'here' ? action(part) : runOnDeputy({ ...route, invocation: part }, named))
    exitCode ||= code ?? ExitCode.ok
    rewriteMessages(undefined)
    if (output.json) addReport(joined, JSON.parse(json) as StopReport)
  }
  if (output.json) printJson(output, joined)
  return exitCode
}

type StopReport = Partial<Record<'jobs' | 'stillActive' | 'workloads' | 'services', unknown[]>>

/** For a single name, the report is the job itself. */
function addReport(joined: Record<string, unknown[]>, report: StopReport): void {
  const { stillActive, workloads, services, jobs, ...job } = report
  for (const [key, items] of Object.entries({ jobs: jobs ?? [job], stillActive, workloads, services }))
    if (items !== undefined) joined[key] = [...(joined[key] ?? []), ...items]
}
