/** `swarm dev status`, `pull` and `stop`. A session is the job that `swarm dev` starts and syncs local edits to. */
import { relative, resolve } from 'node:path'
import { shownName } from '../../../files/archive/byte-names.ts'
import type { JobView } from '../../../jobs/job.ts'
import { SandboxPaths } from '../../../lease/sandbox/spec.ts'
import { responseJson, apiClient } from '../../http/client.ts'
import { sshHost } from '../attach/ssh-host.ts'
import type { Invocation } from '../../command/command.ts'
import { UsageError } from '../../command/errors.ts'
import { ExitCode } from '../../command/exit-codes.ts'
import { ensureNode } from '../../connection/background.ts'
import { findNode, nodeSelectionFlags } from '../../connection/connect.ts'
import { createSteps } from '../../format/steps.ts'
import { plain } from '../../format/text.ts'
import { count } from '../../format/units.ts'
import { stopJobs } from '../job/stop.ts'
import { hasRun } from '../../job-text/outcome.ts'
import { failingHazards } from '../../../jobs/hazards.ts'
import { printFindings } from '../../job-text/summary.ts'
import { printJson, type Sink, warn } from '../../terminal/output.ts'
import { formatPathList } from '../dev-sync/push.ts'
import {
  listSessions,
  outdatedEnvironment,
  type NodePaths,
  type Session,
  fetchSessionJob
} from '../dev-sync/session.ts'
import { type DevFlags, directoryOf, findSession } from './start.ts'
import { flush, printNotices, requestPull, syncError, type SyncStatus, waitForSync } from '../dev-sync/sync-client.ts'
import { causeText } from '../../../core/text/end-cause.ts'
import { uploadRoot } from '../../../files/archive/upload-root.ts'

/** Finds the session. `place` holds the local node's data directory and API socket. */
async function connectToSession(invocation: Invocation<DevFlags>): Promise<{ place: NodePaths; session: Session }> {
  const { flags, env } = invocation
  const place = await findNode(flags, env)
  const session =
    listSessions(place).length > 0 && (await findSession(place, await ensureNode(place, invocation), flags))
  if (session) return { place, session }
  throw new UsageError(
    flags.name === undefined ? `${directoryOf(flags)} has no session` : `no session is named ${flags.name}`,
    '`swarm dev` starts one, and `swarm ps` lists all jobs'
  )
}

export async function showSession(invocation: Invocation<DevFlags>): Promise<number> {
  const { place, session } = await connectToSession(invocation)
  const status = await flush(place, session.job, false)
  await printSession(place, session, status, invocation, invocation.output.out)
  return status.state === 'synced' ? ExitCode.ok : syncError(status).exitCode
}

export async function stopSession(invocation: Invocation<DevFlags>): Promise<number> {
  const { place, session } = await connectToSession(invocation)
  const { job } = session
  const client = apiClient(place.socket)
  await printNotices(place, job, invocation.output.err)
  const viewBeforeStop = await fetchSessionJob(client, job)
  await stopJobs({ ...invocation, flags: { ...invocation.flags, wait: true }, args: [job] })
  // Fetch the job again: if it was waiting for a restart, its earlier attempt shows up only after it has ended.
  const viewAfterStop = await fetchSessionJob(client, job)
  if (viewAfterStop === undefined || !hasRun(viewAfterStop)) return ExitCode.ok
  const result = await responseJson(client.jobs[':job'].result.$post({ param: { job }, json: {} }))
  if (viewBeforeStop?.phase === 'ended') printFindings(invocation.output.err, result)
  return failingHazards(result).length > 0 ? ExitCode.badResult : ExitCode.ok
}

export async function pullChanges(invocation: Invocation<DevFlags>): Promise<number> {
  const { flags, args, output } = invocation
  const { out, err } = output
  const { place, session } = await connectToSession(invocation)
  const { job, name } = session
  const dir = uploadRoot(session.dir, session)
  const paths = args.map((path) => relative(dir, resolve(directoryOf(flags), path)))
  const outside = args.find((_, index) => `${paths[index]}/`.startsWith('../'))
  if (outside !== undefined) throw new UsageError(`${outside} is outside ${dir}`, `use swarm job cp ${name}:PATH .`)
  const status = await waitForSync(place, job, err)
  if (status.state === 'ended')
    throw new UsageError(sessionEndedText(await fetchSessionJob(apiClient(place.socket), job)))
  if (status.state === 'disconnected') throw syncError(status)
  if (status.state === 'failed') warn(err, syncError(status).message)
  await printNotices(place, job, err)
  const steps = createSteps(err, Date.now())
  steps.now('pulling remote changes')
  const pulled = await requestPull(place, job, { paths, dryRun: flags.dryRun === true }).finally(steps.close)
  const { files, deleted, ignored, failed } = pulled
  if (output.json) printJson(output, { job, ...pulled })
  else {
    for (const path of files) out.line(plain(shownName(path)))
    err.line(`${flags.dryRun === true ? 'would pull' : 'pulled'} ${count(files.length, 'file')}`)
    if (deleted.length > 0) err.line(plain(`deleted in the session, but kept here: ${formatPathList(deleted)}`))
    if (ignored.length > 0)
      err.line(plain(`ignored: ${formatPathList(ignored)}; to download one: swarm job cp ${name}:PATH .`))
    for (const { path, reason } of failed) warn(err, plain(`${shownName(path)} was not pulled: ${reason}`))
  }
  return failed.length > 0 ? ExitCode.badResult : ExitCode.ok
}

export function sessionEndedText(view: JobView | undefined): string {
  if (view === undefined) return 'the session has ended'
  const { job, outcome, startedAt } = view
  const reason = outcome && (outcome.cause === 'succeeded' ? 'it was idle' : causeText(outcome))
  const files = startedAt === undefined ? '' : `; for its remote changes, run: swarm job result ${job}`
  return `the session has ended${reason === undefined ? '' : ` (${reason})`}${files}`
}

export async function printWarnings(
  nodePaths: NodePaths,
  session: Session,
  { diverged = [] }: SyncStatus,
  err: Sink
): Promise<string[]> {
  const notices = await printNotices(nodePaths, session.job, err)
  const outdated = outdatedEnvironment(session)
  const ongoingWarnings = outdated === undefined ? [] : [outdated]
  if (diverged.length > 0)
    ongoingWarnings.push(
      `changed or deleted in the session: ${plain(formatPathList(diverged))}; \`swarm dev pull\` downloads changes, and \`swarm job cp PATH ${session.name}:PATH\` restores your version`
    )
  for (const text of ongoingWarnings) warn(err, text)
  return [...notices, ...ongoingWarnings]
}

export async function printSession(
  nodePaths: NodePaths,
  session: Session,
  status: SyncStatus,
  { flags, output }: Invocation<unknown>,
  sink: Sink
): Promise<void> {
  const { job, name, dir } = session
  const { state, detail, programs, work = SandboxPaths.work } = status
  const view = await fetchSessionJob(apiClient(nodePaths.socket), job)
  const provider = view?.members[0]?.name
  const host = sshHost(/^[a-z0-9][a-z0-9._-]*$/.test(name) ? name : job)
  const ssh = `ssh ${host}`
  const vscode = `code --remote ssh-remote+${host} ${work}`
  const warnings = await printWarnings(nodePaths, session, status, output.err)
  if (output.json)
    return printJson(output, {
      job,
      name,
      dir,
      provider,
      state,
      detail,
      programs,
      warnings,
      host,
      ssh,
      vscode,
      output: view?.output
    })
  if (state === 'ended') return sink.line(sessionEndedText(view))
  const row = (label: string, text: string): void => sink.line(`  ${sink.colors.dim(label.padEnd(8))} ${plain(text)}`)
  sink.line(`session ${sink.colors.bold(name)}${provider === undefined ? '' : ` on ${plain(provider)}`} (${job})`)
  row(
    'sync',
    `${uploadRoot(dir, session)} → ${work}: ${state === 'synced' ? 'all edits have arrived' : `${state}: ${detail}`}`
  )
  if (programs.length > 0) row('running', formatPathList(programs))
  row('ssh', `${ssh}   (once before: swarm ssh-config${nodeSelectionFlags(flags)} >> ~/.ssh/config)`)
  row('VS Code', vscode)
  row('changes', '`swarm dev pull` downloads remote changes; `swarm dev stop` ends the session')
}
