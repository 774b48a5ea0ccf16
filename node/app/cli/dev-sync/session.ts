/** What this machine keeps of each `swarm dev` session, in `dev-sync/JOB` of the data directory. */
import { createHash } from 'node:crypto'
import { existsSync, mkdirSync, readdirSync, readFileSync } from 'node:fs'
import { dirname, join, relative, resolve } from 'node:path'
import { peekText } from '../../../core/disk/text-file.ts'
import { replaceFileSync } from '../../../core/disk/replace-file.ts'
import type { JobView } from '../../../jobs/job.ts'
import { Inside, RUNTIME_PYTHON } from '../../../lease/sandbox/spec.ts'
import { answer, type ApiClient, NodeAnswerError } from '../../http/client.ts'
import type { NodePlace } from '../../connection/connect.ts'
import { commandsPath } from '../../../core/config/root-settings.ts'

export type Place = Pick<NodePlace, 'dataDir' | 'socket'>

export interface Session {
  job: string
  name: string
  /** The real path of the working directory. */
  dir: string
  /** What the upload leaves out because of the job's flags. */
  without: string[]
  hasImage: boolean
  /** Digests, because values may be secret. */
  flags: Record<string, string>
  /** Digests of the files from which the environment was made, by path. */
  inputs: Record<string, string>
}

export function sessionFolder({ dataDir }: Place, job = ''): string {
  // The id comes from the node.
  if (job === '..' || job.includes('/')) throw new Error('the node answered with an invalid job ID')
  return join(commandsPath(dataDir, 'dev-sync'), job)
}

export function readSession(place: Place, job: string): Session | undefined {
  const file = join(sessionFolder(place, job), 'session.json')
  return existsSync(file) ? (JSON.parse(readFileSync(file, 'utf8')) as Session) : undefined
}

export function listSessions(place: Place): Session[] {
  const folder = sessionFolder(place)
  return existsSync(folder) ? readdirSync(folder).flatMap((job) => readSession(place, job) ?? []) : []
}

export function saveSession(place: Place, session: Session): void {
  const folder = sessionFolder(place, session.job)
  mkdirSync(folder, { recursive: true, mode: 0o700 })
  replaceFileSync(join(folder, 'session.json'), JSON.stringify(session))
}

/** Undefined if the node no longer knows the job. */
export async function viewOf(client: ApiClient, job: string): Promise<JobView | undefined> {
  try {
    return await answer(client.jobs[':job'].$get({ param: { job } }, { init: { signal: AbortSignal.timeout(60_000) } }))
  } catch (error) {
    if (error instanceof NodeAnswerError && error.status === 404) return undefined
    throw error
  }
}

export function isOver(view: JobView | undefined): boolean {
  return view === undefined || view.phase === 'ended' || view.phase === 'finishing'
}

export function digestOf(value: unknown): string {
  return createHash('sha256')
    .update(JSON.stringify([value]))
    .digest('hex')
}

/** The digests of these files, and of those that they include with pip's `-r` or `-c`. */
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

/** Empty if the file cannot be read. */
function fileDigest(file: string): string {
  try {
    return digestOf(readFileSync(file, 'latin1'))
  } catch {
    return ''
  }
}

/** A warning if the environment would be another one today. */
export function outdatedEnvironment({ inputs, dir }: Session): string | undefined {
  const changed = Object.keys(inputs).filter((file) => fileDigest(file) !== inputs[file])
  if (changed.length === 0) return undefined
  const files = changed.map((file) => relative(dir, file)).join(', ')
  return `${files} changed, but the session keeps its environment; for a new one, run \`swarm dev stop\` and start again`
}

/** The command for a program in `node/python/_swarm_dev`. */
export function remoteCommand({ hasImage }: Session, program: 'mirror' | 'terminal', ...args: string[]): string[] {
  const python = hasImage ? 'python3' : RUNTIME_PYTHON
  return [python, '-I', '-S', '-X', 'utf8', `${Inside.swarm}/_swarm_dev/${program}.py`, ...args]
}
