/** What users have to know of the hubs and registries that their models and images come from. */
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

/** What a job takes from elsewhere. */
type Fetched = Pick<Submission, 'data' | 'image' | 'apt' | 'uploadTo'>

/** Events that say why a list of files takes longer: the words before their text, and the field that has it. */
const DELAY_EVENTS: Readonly<Record<string, [word: string, field: string]>> = {
  'submission:waiting': ['waiting', 'reason'],
  'model:waiting': ['waiting', 'reason'],
  'image:waiting': ['waiting', 'reason'],
  'image:building': ['building', 'line']
}

/**
 * Does `work`, in which the node lists models and images, and says when a busy server keeps it waiting. The node gets the
 * token and the login with which the person reads gated models and private images, since it may run as somebody else.
 */
export async function withHubNotices<T>(
  client: ApiClient,
  { data = [], image, apt, uploadTo }: Fetched,
  say: (text: string) => void,
  work: () => Promise<T>,
  env: NodeJS.ProcessEnv = process.env
): Promise<T> {
  await giveBucketLogin(client, [...data.map(({ path }) => path), uploadTo?.url], env)
  const hasModels = data.some(({ path = '' }) => isHubAddress(path))
  const hasUrls = data.some(({ path = '' }) => isUrl(path))
  if (!hasModels && !hasUrls && image === undefined && apt === undefined) return await work()
  if (hasModels) await giveToken(client, data, env)
  const problem = image === undefined ? undefined : await giveLogin(client, image, env)
  const over = new AbortController()
  void follow(client, over.signal, say)
  try {
    return await work()
  } catch (error) {
    // The node names only a helper that failed for itself, and it may have other helpers than the person.
    const wantsLogin = error instanceof Error && error.message.includes('`docker login ')
    if (wantsLogin && problem !== undefined && !error.message.includes(problem)) error.message += `. ${problem}`
    throw error
  } finally {
    over.abort()
  }
}

async function giveToken(
  client: ApiClient,
  data: readonly { hub?: string | undefined }[],
  env: NodeJS.ProcessEnv
): Promise<void> {
  const token = personalToken(env)
  if (token === undefined) return
  const hub = data.find((set) => set.hub !== undefined)?.hub
  // An older node does not know this, and says itself that a model is gated.
  await client.data['hub-token'].$put({ json: { token, ...(hub === undefined ? {} : { hub }) } }).catch(() => {})
}

/** Resolves with the problem of a credential helper that does not work. */
async function giveLogin(client: ApiClient, image: string, env: NodeJS.ProcessEnv): Promise<string | undefined> {
  if (isAbsolute(image)) return undefined
  const { findLogin, loginText } = await import('../../files/images/login.ts')
  const problems: string[] = []
  const login = await findLogin(parseImageName(image), env, (problem) => problems.push(problem))
  if (login !== undefined)
    await client.data['image-login'].$put({ json: { image, login: loginText(login) } }).catch(() => {})
  return problems.at(-1)
}

async function follow(client: ApiClient, signal: AbortSignal, say: (text: string) => void): Promise<void> {
  try {
    const events = serverEvents<LogEvent>(client.events.$get({ query: {} }, { init: { signal } }))
    for await (const event of events) {
      const [word, field = ''] = DELAY_EVENTS[event.event] ?? []
      if (word !== undefined) say(`${word}: ${plain(String(event[field]))}`)
    }
  } catch {
    // The work is over, or its own request says why the node does not answer.
  }
}

/** `sha256:` and as many digits as `docker images` shows. `swarm job show` has all of them. */
const DIGEST_CHARS = 19

/**
 * Says which image the job got.
 * @param image absent if the node is older than this program
 * @param ray the version that the user says the image has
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

/** Says which packages of Debian the job got. */
export function printApt(err: Sink, apt: SubmittedPackages | undefined): void {
  if (apt === undefined) return
  const more = apt.count === 1 ? '' : `${count(apt.count, 'package')} including dependencies, `
  printDetail(err, `${plain(apt.name)}: ${more}${bytes(apt.sizeBytes)}`)
}

/** Debian installs Python modules for its own Python, and jobs have an environment without them. */
export function warnOfAptModules(err: Sink, apt: SubmittedPackages | undefined): void {
  const names = apt?.name.match(/(?<=^|, )python3-(?!(?:dev|venv|pip)(?:[ ,]|$))[\w.+-]+/g) ?? []
  if (names.length > 0)
    warn(
      err,
      `the job's Python cannot import from --apt ${names.join(',')}: list Python packages in --requirements FILE`
    )
}

/** Says how providers get models from a hub that only the user may be able to use. */
export function printHubs(err: Sink, data: Fetched['data'] = [], { modelHub }: Pick<Config, 'modelHub'>): void {
  for (const { name, hub = '' } of data)
    if (hub !== '' && modelHub === undefined)
      printDetail(
        err,
        `${name} is listed at ${plain(hub)}; providers whose hub does not have it download it through this machine`
      )
}

/** Says where a model that the program loads by name may differ from a local run. */
export function printModelsByName(
  err: Sink,
  { data = [], env = {}, needs }: Partial<Pick<Submission, 'data' | 'env'>> & { needs?: Partial<Submission['needs']> },
  shell: NodeJS.ProcessEnv = process.env
): void {
  if (needs?.egress === 'internet' || 'HF_ENDPOINT' in env) return
  const named = data.flatMap(({ path = '' }) => (isHubAddress(path) ? [parseHubAddress(path)] : []))
  for (const { repository, revision } of named)
    if (revision !== 'main' && named.every((other) => other.repository !== repository || other.revision === revision))
      printDetail(err, `loading ${repository} by name also gives revision ${revision}`)
  if (named.length > 0) return
  if ('HF_TOKEN' in env)
    printDetail(
      err,
      'HF_TOKEN has no effect without egress: for a gated or private model, use --data NAME=hf:OWNER/MODEL'
    )
  if (shell['HF_ENDPOINT'])
    printDetail(
      err,
      "models loaded by name come from the provider's hub: for your HF_ENDPOINT, use --data NAME=hf:OWNER/MODEL"
    )
}
