/** Finds a directory's dev session (the job behind `swarm dev`), or submits the job for a new one. */
import { realpathSync, rmSync } from 'node:fs'
import { basename, join, relative, resolve } from 'node:path'
import { isNoGpu } from '../../../../protocol/fit/gpu-grammar.ts'
import { DEV_MODULE } from '../../../../protocol/fit/features.ts'
import { isLocalDataPath } from '../../../files/data/address.ts'
import { realPathOf } from '../../../files/data/disk-files.ts'
import { ALL_FIELDS } from '../../../jobs/fields/parts.ts'
import { type ApiClient } from '../../http/client.ts'
import type { Invocation } from '../../command/command.ts'
import { UsageError } from '../../command/errors.ts'
import { ExitCode } from '../../command/exit-codes.ts'
import { shellWord } from '../../format/text.ts'
import { watchJob, type WatchOptions } from '../run/progress/watch.ts'
import { submitAndFollow } from '../run/run.ts'
import { readEnvironment } from '../../submit/job/environment.ts'
import { readExtras, requirementsFiles } from '../../submit/job/extras.ts'
import { flagLabel } from '../../submit/job/needs.ts'
import { isHomeOrAbove, NAME_HOME, workingFolder } from '../../submit/job/source.ts'
import type { RunFlags } from '../../submit/job/submission.ts'
import { time } from '../../submit/job/values.ts'
import { INTERRUPT_EXIT_CODE } from '../../terminal/interrupt.ts'
import {
  digestOf,
  inputDigests,
  hasSessionEnded,
  listSessions,
  type NodePaths,
  saveSession,
  type Session,
  sessionFolder,
  fetchSessionJob
} from '../dev-sync/session.ts'
import { ensureSync, printNotices } from '../dev-sync/sync-client.ts'
import { lstatIfExists } from '../dev-sync/version.ts'
import { projectRoot } from '../../../files/archive/upload-root.ts'
import { isWithin } from '../../../machine/privileged/host/within.ts'

export interface DevFlags extends RunFlags {
  idle?: string
}

const ENVIRONMENT_FILES = [
  'requirements.txt',
  'pyproject.toml',
  'setup.py',
  'setup.cfg',
  'uv.lock',
  'poetry.lock',
  'environment.yml',
  'environment.yaml',
  '.python-version'
]
/**
 * Flags that are not compared with a running session's, because they only select the session or matter only until it
 * starts.
 */
const NOT_COMPARED = new Set(['workingDir', 'name', 'wait', 'timeout'])

export function directoryOf({ workingDir }: DevFlags): string {
  return realpathSync(workingFolder(workingDir))
}

/** The session's name. The default is stable for each directory, so that editors remember the SSH host. */
export function sessionNameOf(flags: DevFlags): string {
  const dir = directoryOf(flags)
  const words =
    basename(dir)
      .toLowerCase()
      .slice(0, 20)
      .match(/[a-z0-9]+/g) ?? []
  return flags.name ?? ['dev', ...words, digestOf(dir).slice(0, 4)].join('-')
}

export function idleMsOf({ idle = '30m' }: DevFlags): number {
  return time('--idle', idle, ['10s', '7d'])
}

/**
 * Finds the session with the given name, or else that of the directory or one of its parents. Prefers running sessions.
 */
export async function findSession(
  nodePaths: NodePaths,
  client: ApiClient,
  flags: DevFlags
): Promise<Session | undefined> {
  const dir = directoryOf(flags)
  const name = sessionNameOf(flags)
  const sessions = listSessions(nodePaths)
  const namedSession = sessions.find((each) => each.name === name)
  if (flags.name !== undefined) return namedSession
  const running: Session[] = []
  for (const each of sessions) {
    const isMatch = each.dir === dir || (flags.workingDir === undefined && isWithin(dir, each.dir))
    if (isMatch && !hasSessionEnded(await fetchSessionJob(client, each.job))) running.push(each)
  }
  if (namedSession !== undefined && running.includes(namedSession)) return namedSession
  if (running.length > 1)
    throw new UsageError(
      `several sessions fit: ${running.map((each) => each.name).join(', ')}`,
      'choose one with --name'
    )
  return running[0] ?? namedSession
}

/**
 * Checks the given flags against a running session. Omitted flags are not compared.
 * @throws UsageError if the directory or a flag differs
 */
export function checkFlags(session: Session, invocation: Invocation<DevFlags>): void {
  if (session.dir !== directoryOf(invocation.flags))
    throw new UsageError(
      `the session ${session.name} syncs ${session.dir}`,
      `return to it with -C ${shellWord(session.dir)}, or start another one here with a new --name`
    )
  const sessionFlags: Session['flags'] = { gpus: digestOf('0'), ...session.flags }
  const mismatches = Object.entries(flagDigests(invocation)).filter(([key, digest]) => sessionFlags[key] !== digest)
  if (mismatches.length === 0) return
  throw new UsageError(
    `the running session ${session.name} was not started with this ${mismatches.map(([key]) => flagLabel(key)).join(', ')}`,
    'return to it without these flags, end it with `swarm dev stop`, or start a second one with --name'
  )
}

function flagDigests({ flags, env }: Invocation<DevFlags>): Record<string, string> {
  const values = {
    ...flags,
    gpus: isNoGpu(flags.gpus) ? '0' : flags.gpus,
    env: flags.env && readEnvironment(flags.env, [], env)
  }
  const keys = ['idle' as const, ...ALL_FIELDS.map(([key]) => key)]
  const compared = keys.filter((key) => !NOT_COMPARED.has(key) && values[key] !== undefined)
  return Object.fromEntries(compared.map((key) => [key, digestOf(values[key])]))
}

/**
 * Deletes the local state of an ended session. First prints how to get its files, since the user may have missed that.
 */
export async function cleanUpEndedSession(
  nodePaths: NodePaths,
  client: ApiClient,
  { job }: Session,
  { output }: Invocation<unknown>
): Promise<void> {
  const view = await fetchSessionJob(client, job)
  await printNotices(nodePaths, job, output.err)
  if (view?.startedAt !== undefined)
    output.err.line(`the last session has ended; for its remote changes, run: swarm job result ${job}`)
  rmSync(sessionFolder(nodePaths, job), { recursive: true, force: true })
}

/** Resolves with the session once its job is running, or with an exit code if it does not start. */
export async function startSession(nodePaths: NodePaths, invocation: Invocation<DevFlags>): Promise<Session | number> {
  const { idle: _idle, detach: _detach, ...flags } = invocation.flags
  const dir = directoryOf(flags)
  if (flags.workingDir === undefined && isHomeOrAbove(dir, invocation.env))
    throw new UsageError(`${dir} is a home directory or contains one`, NAME_HOME)
  const name = sessionNameOf(flags)
  const { requirements, packages, data, image } = readExtras(flags)
  const envFiles = (flags.envFile ?? []).map((file) => resolve(file))
  const projectFiles = image === undefined ? ENVIRONMENT_FILES : ['Dockerfile']
  const explicitFiles = requirementsFiles({ requirements, packages })
  const files = [...(explicitFiles.length === 0 ? projectFiles : explicitFiles), ...envFiles].map((file) =>
    resolve(dir, file)
  )
  const inputs = inputDigests(files)
  // The sync must also know the fields that a yes adds.
  let sentFields: RunFlags = flags
  let startedSession: Session | undefined
  // Saves the session, and watches its job until it starts. Aborting the `left` signal stops watching, and leaves the
  // job running.
  const follow = async (options: WatchOptions): Promise<number> => {
    const { job, client } = options
    const imageFile = image !== undefined && lstatIfExists(image)?.isDirectory() === false ? image : ''
    const excludedPaths = [
      ...envFiles,
      ...data.map(({ path }) => path),
      imageFile,
      (await fetchSessionJob(client, job))?.output
    ]
    const without = await Promise.all(
      excludedPaths.flatMap((path) => (path && isLocalDataPath(path) ? [realPathOf(path)] : []))
    )
    const repository = sentFields.repository === true && { repository: { subdir: relative(projectRoot(dir), dir) } }
    const included = [sentFields.include ?? []].flat().map((path) => resolve(dir, path))
    const session = {
      job,
      name,
      dir,
      ...repository,
      without,
      included,
      hasImage: image !== undefined,
      flags: flagDigests(invocation),
      inputs
    }
    saveSession(nodePaths, session)
    await ensureSync(nodePaths, job)
    const jobStarted = new AbortController()
    return await watchJob({
      ...options,
      left: AbortSignal.any([options.left, jobStarted.signal]),
      showsLog: false,
      onEvent: ({ event }) => (event === 'job:started' ? jobStarted.abort() : undefined),
      async onLeft() {
        if (jobStarted.signal.aborted) startedSession = session
        else
          options.output.err.line('the session keeps starting: `swarm dev` returns to it, and `swarm dev stop` ends it')
        return jobStarted.signal.aborted ? ExitCode.ok : INTERRUPT_EXIT_CODE
      }
    })
  }
  // One hour is the longest that a provider holds a lease for an unreachable requester, such as a sleeping laptop.
  const timeout = ['orphan=1h', ...(flags.timeout ?? [])]
  const code = await submitAndFollow(
    {
      ...invocation,
      flags: { memory: '2GB', ...flags, name, timeout, minNodes: '1' },
      args: [image === undefined ? 'python' : 'python3', '-m', DEV_MODULE, String(idleMsOf(invocation.flags) / 1000)]
    },
    {
      isOpen: requirements === undefined && (packages === undefined || packages.sets !== undefined),
      completeFields: (fields) => (sentFields = fields),
      follow
    }
  )
  return startedSession ?? code
}

export function startLockPath(nodePaths: NodePaths, flags: DevFlags): string {
  return join(sessionFolder(nodePaths), `${digestOf(sessionNameOf(flags)).slice(0, 16)}.lock`)
}
