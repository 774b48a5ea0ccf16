/** The local state of each `swarm dev` session, stored in `dev-sync/JOB` in the data directory. */
import { createHash } from 'node:crypto'
import { existsSync, mkdirSync, readdirSync, readFileSync } from 'node:fs'
import { dirname, join, relative, resolve } from 'node:path'
import { peekText } from '../../../core/disk/text-file.ts'
import { replaceFileSync } from '../../../core/disk/replace-file.ts'
import type { JobView } from '../../../jobs/job.ts'
import { SandboxPaths, RUNTIME_PYTHON } from '../../../lease/sandbox/spec.ts'
import { responseJson, type ApiClient, NodeAnswerError } from '../../http/client.ts'
import type { NodeLocation } from '../../connection/connect.ts'
import { cliFilePath } from '../../../core/config/root-settings.ts'
import type { Repository } from '../../../files/archive/upload-root.ts'

export type NodePaths = Pick<NodeLocation, 'dataDir' | 'socket'>

export interface Session {
  job: string
  name: string
  /** The real path of the working directory. */
  dir: string
  /** Set if the whole repository is synced. */
  repository?: Repository
  /** The paths excluded from the upload by the job's flags. */
  without: string[]
  /** The absolute paths and patterns of `--include`. */
  included?: string[]
  hasImage: boolean
  /** Digests of the flags' values, which may be secret. */
  flags: Record<string, string>
  /** Digests of the files from which the environment was built, keyed by path. */
  inputs: Record<string, string>
}

export function sessionFolder({ dataDir }: NodePaths, job = ''): string {
  // The ID comes from the node, so guard against path traversal.
  if (job === '..' || job.includes('/')) throw new Error('the node answered with an invalid job ID')
  return join(cliFilePath(dataDir, 'dev-sync'), job)
}

export function readSession(nodePaths: NodePaths, job: string): Session | undefined {
  const file = join(sessionFolder(nodePaths, job), 'session.json')
  return existsSync(file) ? (JSON.parse(readFileSync(file, 'utf8')) as Session) : undefined
}

export function listSessions(nodePaths: NodePaths): Session[] {
  const folder = sessionFolder(nodePaths)
  return existsSync(folder) ? readdirSync(folder).flatMap((job) => readSession(nodePaths, job) ?? []) : []
}

export function saveSession(nodePaths: NodePaths, session: Session): void {
  const folder = sessionFolder(nodePaths, session.job)
  mkdirSync(folder, { recursive: true, mode: 0o700 })
  replaceFileSync(join(folder, 'session.json'), JSON.stringify(session))
}

/** Returns undefined if the node no longer has the job. */
export async function fetchSessionJob(client: ApiClient, job: string): Promise<JobView | undefined> {
  try {
    return await responseJson(
      client.jobs[':job'].$get({ param: { job } }, { init: { signal: AbortSignal.timeout(60_000) } })
    )
  } catch (error) {
    if (error instanceof NodeAnswerError && error.status === 404) return undefined
    throw error
  }
}

export function hasSessionEnded(view: JobView | undefined): boolean {
  return view === undefined || view.phase === 'ended' || view.phase === 'finishing'
}

export function digestOf(value: unknown): string {
  return createHash('sha256')
    .update(JSON.stringify([value]))
    .digest('hex')
}

/** Returns the digests of these files, and of the files that they include with pip's `-r` or `-c`. */
export function inputDigests(files: readonly string[]): Session['inputs'] {
  const inputs: Session['inputs'] = {}
  const all = new Set(files)
  for (const file of all) {
    inputs[file] = fileDigest(file)
    if (inputs[file] === '') continue
    const includes = peekText(file).matchAll(/^[ \t]*(?:-[rc]|--requirement|--constraint)[ \t=]*(\S+)/gm)
    for (const [, path = ''] of includes) all.add(resolve(dirname(file), path))
  }
  return inputs
}

/** Returns an empty string if the file cannot be read. */
function fileDigest(file: string): string {
  try {
    return digestOf(readFileSync(file, 'latin1'))
  } catch {
    return ''
  }
}

/** Returns a warning if the files from which the environment was built have changed. */
export function outdatedEnvironment({ inputs, dir }: Session): string | undefined {
  const changed = Object.keys(inputs).filter((file) => fileDigest(file) !== inputs[file])
  if (changed.length === 0) return undefined
  const files = changed.map((file) => relative(dir, file)).join(', ')
  return `${files} changed, but the session keeps its environment; for a new one, run \`swarm dev stop\` and start again`
}

/** Builds the command that runs a script from `node/python/_swarm_dev` in the session. */
export function remoteCommand({ hasImage }: Session, program: 'mirror' | 'terminal', ...args: string[]): string[] {
  const python = hasImage ? 'python3' : RUNTIME_PYTHON
  return [python, '-I', '-S', '-X', 'utf8', `${SandboxPaths.swarm}/_swarm_dev/${program}.py`, ...args]
}
