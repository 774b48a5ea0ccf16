/**
 * Passes the user's credentials for model hubs and image registries to the node, and prints notices about models,
 * images and apt packages.
 */
import { NO_RAY } from '../../../protocol/fit/versions.ts'
import { isAbsolute } from 'node:path'
import type { Config } from '../../core/config/index.ts'
import type { LogEvent } from '../../core/events/events.ts'
import { type ApiClient, serverEvents } from '../http/client.ts'
import { isHubAddress, parseHubAddress } from '../../files/models/address.ts'
import { parseImageName } from '../../files/images/name.ts'
import { personalToken } from '../../files/models/named-hub.ts'
import type { SubmittedImage, SubmittedPackages } from '../../jobs/job.ts'
import { plain } from '../format/text.ts'
import { bytes, count } from '../format/units.ts'
import { printDetail, type Sink, warn } from '../terminal/output.ts'
import type { Submission } from '../submit/job/submission.ts'
import { isUrl } from '../../files/buckets/address.ts'
import { giveBucketLogin } from './bucket-login.ts'

/** The fields of a job that refer to external sources or destinations. */
type ExternalSources = Pick<Submission, 'data' | 'image' | 'apt' | 'uploadTo'>

/**
 * Events that explain why listing a model's or an image's files is slow. Each maps to the label to print, and the event
 * field that holds the text.
 */
const DELAY_EVENTS: Readonly<Record<string, [word: string, field: string]>> = {
  'submission:waiting': ['waiting', 'reason'],
  'model:waiting': ['waiting', 'reason'],
  'image:waiting': ['waiting', 'reason'],
  'image:building': ['building', 'line']
}

/**
 * Runs `work`, a request in which the node lists the files of models and images, and reports delays such as a busy
 * server. First sends the user's credentials for gated models and private images, since the node may run as another
 * user.
 */
export async function withHubNotices<T>(
  client: ApiClient,
  { data = [], image, apt, uploadTo }: ExternalSources,
  print: (text: string) => void,
  work: () => Promise<T>,
  env: NodeJS.ProcessEnv = process.env
): Promise<T> {
  await giveBucketLogin(client, [...data.map(({ path }) => path), uploadTo?.url], env)
  const hasModels = data.some(({ path = '' }) => isHubAddress(path))
  const hasUrls = data.some(({ path = '' }) => isUrl(path))
  if (!hasModels && !hasUrls && image === undefined && apt === undefined) return await work()
  if (hasModels) await sendHubToken(client, data, env)
  const problem = image === undefined ? undefined : await sendRegistryLogin(client, image, env)
  const finished = new AbortController()
  void printDelayEvents(client, finished.signal, print)
  try {
    return await work()
  } catch (error) {
    // The node reports only failures of its own credential helpers, which may differ from the user's.
    const wantsLogin = error instanceof Error && error.message.includes('`docker login ')
    if (wantsLogin && problem !== undefined && !error.message.includes(problem)) error.message += `. ${problem}`
    throw error
  } finally {
    finished.abort()
  }
}

async function sendHubToken(
  client: ApiClient,
  data: readonly { hub?: string | undefined }[],
  env: NodeJS.ProcessEnv
): Promise<void> {
  const token = personalToken(env)
  if (token === undefined) return
  const hub = data.find((set) => set.hub !== undefined)?.hub
  // If this fails, so does the submission, with the reason.
  await client.data['hub-token'].$put({ json: { token, ...(hub === undefined ? {} : { hub }) } }).catch(() => {})
}

/** Sends the user's registry login to the node. Returns the error message of a failing credential helper, if any. */
async function sendRegistryLogin(
  client: ApiClient,
  image: string,
  env: NodeJS.ProcessEnv
): Promise<string | undefined> {
  if (isAbsolute(image)) return undefined
  const { findLogin, loginText } = await import('../../files/images/login.ts')
  const problems: string[] = []
  const login = await findLogin(parseImageName(image), env, (problem) => problems.push(problem))
  if (login !== undefined)
    await client.data['image-login'].$put({ json: { image, login: loginText(login) } }).catch(() => {})
  return problems.at(-1)
}

async function printDelayEvents(client: ApiClient, signal: AbortSignal, print: (text: string) => void): Promise<void> {
  try {
    const events = serverEvents<LogEvent>(client.events.$get({ query: {} }, { init: { signal } }))
    for await (const event of events) {
      const [label, field = ''] = DELAY_EVENTS[event.event] ?? []
      if (label !== undefined) print(`${label}: ${plain(String(event[field]))}`)
    }
  } catch {
    // Either `work` has finished, or its own request will report why the node is not responding.
  }
}

/** `sha256:` and as many digits as `docker images` shows. `swarm job show` has all of them. */
const DIGEST_CHARS = 19

/**
 * Prints the image that the job uses.
 * @param image undefined if the job has none
 * @param ray the Ray version that the user declared for the image
 */
export function printImage(err: Sink, image: SubmittedImage | undefined, ray: string): void {
  if (image === undefined) return
  const [name = '', digest = ''] = image.name.split('@')
  printDetail(
    err,
    `image ${plain(name)}, ${bytes(image.sizeBytes)}, ${plain(digest.slice(0, DIGEST_CHARS))}…, ${ray === '' || ray === NO_RAY ? 'without Ray' : `with its Ray ${plain(ray)}`}`
  )
  if (image.isPrivate === true)
    printDetail(err, 'the image is private, and the providers of this job can read all of it')
}

/** Prints the Debian packages that the job uses. */
export function printApt(err: Sink, apt: SubmittedPackages | undefined): void {
  if (apt === undefined) return
  const countText = apt.count === 1 ? '' : `${count(apt.count, 'package')} including dependencies, `
  printDetail(err, `${plain(apt.name)}: ${countText}${bytes(apt.sizeBytes)}`)
}

/**
 * Warns about `python3-*` packages: Debian installs them for the system Python, so the job's environment cannot import
 * them.
 */
export function warnOfAptModules(err: Sink, apt: SubmittedPackages | undefined): void {
  const names = apt?.name.match(/(?<=^|, )python3-(?!(?:dev|venv|pip)(?:[ ,]|$))[\w.+-]+/g) ?? []
  if (names.length > 0)
    warn(
      err,
      `the job's Python cannot import from --apt ${names.join(',')}: list Python packages in --requirements FILE`
    )
}

/** Explains how providers get models from a hub that perhaps only the user can access. */
export function printHubs(err: Sink, data: ExternalSources['data'] = [], { modelHub }: Pick<Config, 'modelHub'>): void {
  for (const { name, hub = '' } of data)
    if (hub !== '' && modelHub === undefined)
      printDetail(
        err,
        `${name} is listed at ${plain(hub)}; providers whose hub does not have it download it through this machine`
      )
}

/** Points out where loading a model by name behaves differently from a local run. */
export function printModelsByName(
  err: Sink,
  { data = [], env = {}, needs }: Partial<Pick<Submission, 'data' | 'env'>> & { needs?: Partial<Submission['needs']> },
  shellEnv: NodeJS.ProcessEnv = process.env
): void {
  if (needs?.egress === 'internet' || 'HF_ENDPOINT' in env) return
  const models = data.flatMap(({ path = '' }) => (isHubAddress(path) ? [parseHubAddress(path)] : []))
  for (const { repository, revision } of models)
    if (revision !== 'main' && models.every((other) => other.repository !== repository || other.revision === revision))
      printDetail(err, `loading ${repository} by name also gives revision ${revision}`)
  if (models.length > 0) return
  if ('HF_TOKEN' in env)
    printDetail(
      err,
      'HF_TOKEN has no effect without egress: for a gated or private model, use --data NAME=hf:OWNER/MODEL'
    )
  if (shellEnv['HF_ENDPOINT'])
    printDetail(
      err,
      "models loaded by name come from the provider's hub: for your HF_ENDPOINT, use --data NAME=hf:OWNER/MODEL"
    )
}
