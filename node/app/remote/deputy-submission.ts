/** Submits work through the user's deputy, or finds why it must stay on this machine. */
import { DeputyErrorCode } from '../../deputies/errors.ts'
import type { DeputyView } from '../../deputies/own/schema.ts'
import type { Invocation } from '../command/command.ts'
import { describeFailure, internalError, UsageError } from '../command/errors.ts'
import type { NodeLocation } from '../connection/connect.ts'
import { plain, shellWord } from '../format/text.ts'
import { type ApiClient, apiClient } from '../http/client.ts'
import { type Sink, warn } from '../terminal/output.ts'
import { DEPUTY } from './commands.ts'
import { openDeputyLink } from './deputy-link.ts'
import { type DeputyWork, openDeputyWork } from './deputy-work.ts'
import { DeputyObstacleError, findObstacle } from './local-rules.ts'
import { findNamed, printMeaning, type WorkKind } from './locate.ts'
import type { HostProxy } from './proxy.ts'
import { serveProxy } from './proxy-socket.ts'
import { earlierNames, type Submission } from './submission.ts'
import { UnsupportedOnHostError } from './upload.ts'

export interface NewWork {
  kind: 'job' | 'map' | 'study' | 'pipeline'
  name: string
  /** The jobs that it waits for. */
  after?: string[] | undefined
  /** The request that submits it. */
  body: Submission
}

interface Context {
  invocation: Invocation<{ detach?: true; dryRun?: true; quiet?: true; noDeputy?: true }>
  node: NodeLocation
  client: ApiClient
  /** Closes the connection to the deputy, which the command needs until it ends. */
  cleanup: AsyncDisposableStack
}

/** `reason` is a clause that follows "because". */
type Outcome<T> = { reason: string } | { result: T; client: ApiClient; socket: string }

/** Earlier work that a submission continues, or takes results from. */
interface Ties {
  here?: string
  deputy?: string
}

/** @throws UsageError if the work depends on the deputy's, but cannot go there */
export async function submitToDeputy<T>(
  context: Context,
  deputy: DeputyView,
  work: NewWork,
  send: (client: ApiClient) => Promise<T>
): Promise<Outcome<T>> {
  const { flags } = context.invocation
  const host = plain(deputy.host.name)
  const ties = await tiesOf(context, work)
  const wayOut =
    earlierNames(work).length > 0 ? 'download the earlier results, and pass their path' : 'give it another name'
  const tieError = (hint: string): UsageError =>
    new UsageError(
      `this work ${plain(ties.deputy ?? '')}, which your deputy on ${host} manages`,
      `${hint}; to run it on this machine, ${wayOut}`
    )
  if (flags.detach !== true || flags.dryRun === true || flags.noDeputy === true) {
    if (ties.deputy === undefined) return { reason: 'of --no-deputy' }
    throw tieError(`submit it there too: with --detach and without --no-deputy, or with \`swarm --on ${DEPUTY} …\``)
  }
  const reason =
    ties.here === undefined
      ? await findObstacle(context.client, work.body, ties.deputy !== undefined)
      : `it ${ties.here}, which is here`
  if (reason !== undefined && ties.deputy !== undefined) throw tieError(`it cannot go there, because ${plain(reason)}`)
  if (reason !== undefined) return { reason }
  let proxy: HostProxy | undefined
  try {
    const link = context.cleanup.use(await openDeputyLink(context.node.socket, deputy.host.name))
    const served = context.cleanup.use(await serveProxy(link, context.node, context.invocation, true))
    proxy = served.proxy
    const client = apiClient(served.socket)
    return { result: await send(client), client, socket: served.socket }
  } catch (cause) {
    if (proxy?.mayHaveSubmitted === true) {
      const problem = `your deputy on ${host} did not confirm the submission, but may have accepted it`
      throw internalError('ERR_HOST_LOST', problem, 'see `swarm ps` before you submit it again', { cause })
    }
    if (ties.deputy !== undefined) throw explainOutage(cause, host, work, ties.deputy)
    // Work that stays on this machine has never reached the host, so it is too late to fall back.
    if (proxy?.hasSent === true) {
      warn(context.invocation.output.err, `your deputy on ${host} has not started this work; --no-deputy keeps it here`)
      throw cause
    }
    // If the work itself is at fault, the submission on this machine fails too, and says why.
    const { failure = cause } = proxy ?? {}
    if (failure instanceof DeputyObstacleError) return { reason: failure.reason }
    if (failure instanceof UnsupportedOnHostError) return { reason: `a deputy cannot use ${failure.what}` }
    return { reason: `your deputy cannot take it: ${(cause as Error).message}` }
  }
}

/** Adds to an error of the host why the work does not fall back to this machine. Other errors stay as they are. */
function explainOutage(cause: unknown, host: string, work: NewWork, tie: string): unknown {
  const { code, message } = describeFailure(cause)
  if (code !== DeputyErrorCode.unreachable && code !== DeputyErrorCode.refused) return cause
  const wayOut =
    earlierNames(work).length > 0
      ? 'replace --after and job:NAME by the path of downloaded results'
      : 'give it another name'
  return internalError(
    code,
    `${plain(message)}, and this work cannot stay on this machine: it ${plain(tie)}, which your deputy on ${host} manages`,
    `submit it again when \`swarm deputy\` shows that the host is back; to run it here now, ${wayOut}`,
    { cause }
  )
}

/** Most jobs name no earlier work, and so do not wait for the deputy's report. */
async function tiesOf({ node, invocation }: Context, work: NewWork): Promise<Ties> {
  if (work.kind === 'job' && earlierNames(work).length === 0) return {}
  using deputy = await openDeputyWork(node, invocation)
  if (deputy === undefined) return {}
  const { noDeputy = false, dryRun = false } = invocation.flags
  if (work.kind !== 'job' && noDeputy && !dryRun) await checkNotRunning(deputy, work)
  return await findTies(deputy, work, work.kind !== 'job' && !noDeputy, invocation.output.err)
}

/** @throws UsageError if the deputy runs a workload of this name, since both would write to one directory */
export async function checkNotRunning(
  deputy: DeputyWork,
  { kind, name }: Pick<NewWork, 'kind' | 'name'>
): Promise<void> {
  const { atDeputy } = await findNamed(deputy, [kind], name)
  if (atDeputy?.isRunning !== true) return
  const stop = `swarm --on ${DEPUTY} ${kind === 'study' ? 'tune' : kind} stop ${shellWord(plain(name))}`
  throw new UsageError(
    `your deputy on ${deputy.host} still runs the ${kind} ${plain(name)}, and a second one here would mix their results`,
    deputy.isReachable
      ? `give this one another name, or first run: ${stop}`
      : `${deputy.problem}; give this one another name`
  )
}

/** @param resumes whether a workload continues an earlier one of its name in either place */
export async function findTies(deputy: DeputyWork, work: NewWork, resumes: boolean, err: Sink): Promise<Ties> {
  const ties: Ties = {}
  const add = async (kinds: readonly WorkKind[], name: string, tie: string): Promise<void> => {
    const named = await findNamed(deputy, kinds, name)
    printMeaning(err, deputy, named)
    if (named.place !== undefined) ties[named.place] ??= tie
  }
  for (const name of earlierNames(work)) await add(['job', 'map'], name, `needs ${name}`)
  if (resumes) await add([work.kind], work.name, `continues the ${work.kind} ${work.name}`)
  return ties
}
