/**
 * Finds which of the user's logins some work needs. This machine asks each server without a login first, so the answer
 * does not rest on the word of the deputy's host.
 */
import type { Config } from '../../core/config/index.ts'
import type { LoginKind } from '../../deputies/own/schema.ts'
import { parseBucketUrl } from '../../files/buckets/address.ts'
import { readAwsSettings } from '../../files/buckets/aws-settings.ts'
import { BucketError, BucketErrorCode, DeniedError } from '../../files/buckets/errors.ts'
import { listBucket } from '../../files/buckets/listing.ts'
import type { BucketLogin } from '../../files/buckets/logins.ts'
import { S3Client } from '../../files/buckets/s3-client.ts'
import { AllowedRegistries } from '../../files/images/images.ts'
import { findLogin, type Login, loginText } from '../../files/images/login.ts'
import { parseImageName } from '../../files/images/name.ts'
import { registryCertificates } from '../../files/images/own-registries.ts'
import { Registry } from '../../files/images/registry.ts'
import { Models } from '../../files/models/models.ts'
import { personalToken } from '../../files/models/named-hub.ts'
import { ownWebOptions } from '../../files/web/own-options.ts'
import { WebClient } from '../../files/web/web-client.ts'
import { DeputyObstacleError } from './local-rules.ts'
import type { Sources } from './sources.ts'
import { UnsupportedOnHostError } from './upload.ts'
import type { Logins } from './wire.ts'

const CHECK_TIMEOUT_MS = 60_000

export interface NeededLogins {
  logins: Logins
  /** What each secret among them is for. */
  purposes: Array<{ kind: LoginKind; source: string }>
  /** The origins of the buckets, registries and web servers. */
  servers: string[]
}

interface Context extends NeededLogins {
  config: Pick<Config, 'modelHub' | 'images'>
  env: NodeJS.ProcessEnv
}

/** @throws DeputyObstacleError if a source cannot be read, UnsupportedOnHostError */
export async function findNeededLogins(
  { buckets, urls, models, images }: Sources,
  config: Context['config'],
  env: NodeJS.ProcessEnv
): Promise<NeededLogins> {
  const needed: NeededLogins = {
    logins: { buckets: [], hubs: [], images: [] },
    purposes: [],
    servers: urls.map((url) => new URL(url).origin)
  }
  const context = { ...needed, config, env }
  await Promise.all([
    addBuckets(context, buckets),
    ...models.map(async (model) => await addModel(context, model)),
    ...images.map(async (image) => await addImage(context, image))
  ])
  return needed
}

async function addBuckets({ logins, purposes, servers, env }: Context, buckets: Sources['buckets']): Promise<void> {
  if (buckets.length === 0) return
  const { keys, ...anonymous } = await readAwsSettings(env)
  if (anonymous.caBundle !== undefined)
    throw new UnsupportedOnHostError(`the CA bundle ${anonymous.caBundle}`, 'submit it on this machine')
  for (const { url, isWritten, mayBeEmpty, endpoint = anonymous.endpoint } of buckets) {
    if (endpoint !== anonymous.endpoint)
      throw new DeputyObstacleError(
        `it reads ${url} at ${endpoint || 'AWS'}, and this shell's AWS settings are for another server`,
        'set AWS_PROFILE or AWS_ENDPOINT_URL as when you submitted it'
      )
    let outcome = isWritten ? undefined : await tryBucket(url, anonymous, env)
    const needsKeys = keys !== undefined && outcome !== 'read'
    const login = needsKeys ? { ...anonymous, keys } : anonymous
    if (needsKeys && !isWritten) outcome = await tryBucket(url, login, env)
    // A server that this machine cannot reach may be in the host's network.
    if (outcome === 'denied' || (outcome === 'refused' && !mayBeEmpty)) throw unreadable(url)
    if (needsKeys) purposes.push({ kind: 'bucket', source: url })
    logins.buckets.push({ url, login })
    servers.push(bucketClient(url, login, env).urlOf().origin)
  }
}

async function tryBucket(
  url: string,
  login: BucketLogin,
  env: NodeJS.ProcessEnv
): Promise<'read' | 'denied' | 'refused' | 'failed'> {
  using cleanup = new DisposableStack()
  const client = bucketClient(url, login, env, (web) => cleanup.defer(() => web.close()))
  try {
    await listBucket(client, parseBucketUrl(url).key, AbortSignal.timeout(CHECK_TIMEOUT_MS))
    return 'read'
  } catch (error) {
    if (error instanceof DeniedError) return 'denied'
    return error instanceof BucketError && error.code === BucketErrorCode.refused ? 'refused' : 'failed'
  }
}

function bucketClient(
  url: string,
  login: BucketLogin,
  env: NodeJS.ProcessEnv,
  onOpen?: (web: WebClient) => void
): S3Client {
  const open = (host: string): WebClient => {
    const web = new WebClient(host, { ...ownWebOptions(env), chosen: host, isRequester: true })
    onOpen?.(web)
    return web
  }
  return new S3Client(parseBucketUrl(url).bucket, () => login, open)
}

async function addModel(
  { logins, purposes, config, env }: Context,
  { address, hub }: Sources['models'][number]
): Promise<void> {
  const token = personalToken(env)
  if (token === undefined) return
  const models = new Models(config.modelHub, env)
  using cleanup = new DisposableStack()
  cleanup.defer(() => models.close())
  if (await models.isReadable(address, hub)) return
  models.useToken(token, hub)
  if (!(await models.isReadable(address, hub))) throw unreadable(address)
  purposes.push({ kind: 'hub', source: address })
  logins.hubs.push({ token, hub })
}

async function addImage({ logins, purposes, servers, config, env }: Context, image: string): Promise<void> {
  const name = parseImageName(image)
  if (registryCertificates(name.host, env).length > 0)
    throw new UnsupportedOnHostError(`your certificate for ${name.host}`, 'submit it on this machine')
  const login = await findLogin(name, env)
  const isPlain = new AllowedRegistries(config.images).isPlain(name.host)
  const offered: Login[] = []
  const options = { ...ownWebOptions(env), isChosen: true, isRequester: true, isPlain, logins: () => offered }
  const registry = new Registry(name.host, options)
  using cleanup = new DisposableStack()
  cleanup.defer(() => registry.close())
  const isServed = async (): Promise<boolean> =>
    await registry.serves(name.repository, name.digest ?? name.tag, AbortSignal.timeout(CHECK_TIMEOUT_MS))
  servers.push(registry.url)
  if (login === undefined || (await isServed())) return
  offered.push(login)
  registry.forget(name.repository)
  if (!(await isServed())) throw unreadable(image)
  purposes.push({ kind: 'registry', source: image })
  logins.images.push({ image, login: loginText(login) })
}

/** The submission on this machine then says what is wrong. */
function unreadable(source: string): Error {
  return new DeputyObstacleError(`this shell cannot read ${source}`, 'check that name, and your login')
}
