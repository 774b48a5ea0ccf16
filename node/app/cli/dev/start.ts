/** Finds the session of a directory, or submits the job of a new one. */
import { realpathSync, rmSync } from 'node:fs'
import { basename, join, resolve } from 'node:path'
import { isNoGpu } from '../../../../protocol/fit/gpu-grammar.ts'
import { DEV_MODULE } from '../../../../protocol/fit/features.ts'
import { isPlace } from '../../../files/data/address.ts'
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
import { workingFolder } from '../../submit/job/source.ts'
import type { RunFlags } from '../../submit/job/submission.ts'
import { time } from '../../submit/job/values.ts'
import { INTERRUPT_EXIT_CODE } from '../../terminal/interrupt.ts'
import {
  digestOf,
  inputDigests,
  isOver,
  listSessions,
  type Place,
  saveSession,
  type Session,
  sessionFolder,
  viewOf
} from '../dev-sync/session.ts'
import { ensureSync, printNotices } from '../dev-sync/sync-client.ts'
import { infoOf } from '../dev-sync/version.ts'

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
/** They select a session, or matter only until it starts. */
const NOT_COMPARED = new Set(['workingDir', 'name', 'wait', 'timeout'])

export function directoryOf({ workingDir }: DevFlags): string {
  return realpathSync(workingFolder(workingDir))
}

/** The same for every session of a directory, so that editors remember the host. */
export function nameOf(flags: DevFlags): string {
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

/** The session with the given name, or else that of the directory or of one above it. Running ones come first. */
export async function findSession(place: Place, client: ApiClient, flags: DevFlags): Promise<Session | undefined> {
  const dir = directoryOf(flags)
  const name = nameOf(flags)
  const sessions = listSessions(place)
  const named = sessions.find((each) => each.name === name)
  if (flags.name !== undefined) return named
  const running: Session[] = []
  for (const each of sessions) {
    const fits = each.dir === dir || (flags.workingDir === undefined && dir.startsWith(`${each.dir}/`))
    if (fits && !isOver(await viewOf(client, each.job))) running.push(each)
  }
  if (named !== undefined && running.includes(named)) return named
  if (running.length > 1)
    throw new UsageError(
      `several sessions fit: ${running.map((each) => each.name).join(', ')}`,
      'choose one with --name'
    )
  return running[0] ?? named
}

/** Omitted flags mean those of the session. @throws UsageError if it is not what the others ask for */
export function checkFlags(session: Session, invocation: Invocation<DevFlags>): void {
  if (session.dir !== directoryOf(invocation.flags))
    throw new UsageError(
      `the session ${session.name} syncs ${session.dir}`,
      `return to it with -C ${shellWord(session.dir)}, or start another one here with a new --name`
    )
  const started: Session['flags'] = { gpus: digestOf('0'), ...session.flags }
  const others = Object.entries(flagDigests(invocation)).filter(([key, digest]) => started[key] !== digest)
  if (others.length === 0) return
  throw new UsageError(
    `the running session ${session.name} was not started with this ${others.map(([key]) => flagLabel(key)).join(', ')}`,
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

/** Says where the files of an ended session are, which the user may not have seen, and forgets it. */
export async function retire(
  place: Place,
  client: ApiClient,
  { job }: Session,
  { output }: Invocation<unknown>
): Promise<void> {
  const view = await viewOf(client, job)
  await printNotices(place, job, output.err)
  if (view?.startedAt !== undefined)
    output.err.line(`the last session has ended; for its remote changes, run: swarm job result ${job}`)
  rmSync(sessionFolder(place, job), { recursive: true, force: true })
}

/** Resolves with the session once its job runs, or else with the command's exit code. */
export async function startSession(place: Place, invocation: Invocation<DevFlags>): Promise<Session | number> {
  const { idle: _idle, detach: _detach, ...flags } = invocation.flags
  const dir = directoryOf(flags)
  const name = nameOf(flags)
  const { requirements, packages, data, image } = readExtras(flags)
  const envFiles = (flags.envFile ?? []).map((file) => resolve(file))
  const ofProject = image === undefined ? ENVIRONMENT_FILES : ['Dockerfile']
  const named = requirementsFiles({ requirements, packages })
  const files = [...(named.length === 0 ? ofProject : named), ...envFiles].map((file) => resolve(dir, file))
  const inputs = inputDigests(files)
  let started: Session | undefined
  const follow = async (options: WatchOptions): Promise<number> => {
    const { job, client } = options
    const imageFile = image !== undefined && infoOf(image)?.isDirectory() === false ? image : ''
    const apart = [...envFiles, ...data.map(({ path }) => path), imageFile, (await viewOf(client, job))?.output]
    const without = await Promise.all(apart.flatMap((path) => (path && isPlace(path) ? [realPathOf(path)] : [])))
    const session = { job, name, dir, without, hasImage: image !== undefined, flags: flagDigests(invocation), inputs }
    saveSession(place, session)
    await ensureSync(place, job)
    const running = new AbortController()
    return await watchJob({
      ...options,
      left: AbortSignal.any([options.left, running.signal]),
      showsLog: false,
      onEvent: ({ event }) => (event === 'job:started' ? running.abort() : undefined),
      async onLeft() {
        if (running.signal.aborted) started = session
        else
          options.output.err.line('the session keeps starting: `swarm dev` returns to it, and `swarm dev stop` ends it')
        return running.signal.aborted ? ExitCode.ok : INTERRUPT_EXIT_CODE
      }
    })
  }
  // The longest time for which a provider keeps the lease of a sleeping laptop from others.
  const timeout = ['orphan=1h', ...(flags.timeout ?? [])]
  const code = await submitAndFollow(
    {
      ...invocation,
      flags: { memory: '2GB', ...flags, name, timeout, minNodes: '1' },
      args: [image === undefined ? 'python' : 'python3', '-m', DEV_MODULE, String(idleMsOf(invocation.flags) / 1000)]
    },
    { isOpen: requirements === undefined && (packages === undefined || packages.sets !== undefined), follow }
  )
  return started ?? code
}

export function startLock(place: Place, flags: DevFlags): string {
  return join(sessionFolder(place), `${digestOf(nameOf(flags)).slice(0, 16)}.lock`)
}
