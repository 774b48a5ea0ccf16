/** Parses Docker image names: `python:3.12`, `ghcr.io/owner/name@sha256:…`, `localhost:5000/name`. */
import { ImageError, ImageErrorCode } from './errors.ts'

/** The default registry. */
export const DOCKER_HUB = 'docker.io'
const DEFAULT_TAG = 'latest'

const HOST =
  /^([A-Za-z0-9]([A-Za-z0-9-]*[A-Za-z0-9])?(\.[A-Za-z0-9]([A-Za-z0-9-]*[A-Za-z0-9])?)*|\[[0-9a-fA-F:]+\])(:\d{1,5})?$/
const PATH_COMPONENT = /^[a-z0-9]+((\.|_|__|-+)[a-z0-9]+)*$/
const TAG = /^[A-Za-z0-9_][A-Za-z0-9_.-]{0,127}$/
const DIGEST = /^sha256:[0-9a-f]{64}$/
const MAX_REPOSITORY_CHARS = 255
/** Enough for a host, a repository, a tag and a digest. */
const MAX_CHARS = 1024
/** The prefix of an image's registry address in a blob manifest. */
const OCI_PREFIX = 'oci:'

export interface ImageName {
  /** Includes any port, as in `localhost:5000`. */
  host: string
  /** Such as `library/python`. */
  repository: string
  /** Empty if only the digest was given. */
  tag: string
  /** `sha256:…` of the manifest, if it was given. It takes precedence over the tag. */
  digest?: string
}

/** @throws ImageError name, with a hint about valid names */
export function parseImageName(text: string): ImageName {
  const input = text.slice(0, MAX_CHARS).replace(/^docker:\/\//, '')
  const [nameWithoutDigest = '', digest, ...extraParts] = input.split('@')
  const [first = '', ...rest] = nameWithoutDigest.split('/')
  // As in Docker, the first component is a host only if it looks like one.
  const hasHost = rest.length > 0 && /[.:A-Z]|^localhost$/.test(first)
  const host = hasHost ? first.toLowerCase() : DOCKER_HUB
  const path = hasHost ? rest.join('/') : nameWithoutDigest
  const colon = path.lastIndexOf(':')
  const repository = colon < 0 ? path : path.slice(0, colon)
  const tag = colon < 0 ? (digest === undefined ? DEFAULT_TAG : '') : path.slice(colon + 1)
  const isHub = host === DOCKER_HUB || host === 'index.docker.io' || host === 'registry-1.docker.io'
  const name: ImageName = {
    host: isHub ? DOCKER_HUB : host,
    repository: isHub && !repository.includes('/') ? `library/${repository}` : repository,
    tag,
    ...(digest === undefined ? {} : { digest })
  }
  const isValid =
    text.length <= MAX_CHARS &&
    extraParts.length === 0 &&
    HOST.test(host) &&
    isRepository(repository) &&
    (tag === '' ? colon < 0 : TAG.test(tag))
  if (isValid && (digest === undefined || DIGEST.test(digest))) return name
  throw new ImageError(ImageErrorCode.name, invalidNameMessage(text.slice(0, 300), repository, digest))
}

/** The fully qualified name, for messages. */
export function imageNameText({ host, repository, tag, digest }: ImageName): string {
  return `${host}/${repository}${tag === '' ? '' : `:${tag}`}${digest === undefined ? '' : `@${digest}`}`
}

/** The digest-pinned registry address that is stored in a blob manifest. */
export function pinnedAddress({ host, repository }: ImageName, digest: string): string {
  return `${OCI_PREFIX}${host}/${repository}@${digest}`
}

/** Parses the output of `pinnedAddress`. Returns undefined for anything else. */
export function parsePinnedAddress(text: string): (ImageName & { digest: string }) | undefined {
  const [nameWithoutDigest = '', digest = '', ...extraParts] = text.slice(OCI_PREFIX.length).split('@')
  const [host = '', ...path] = nameWithoutDigest.split('/')
  const repository = path.join('/')
  const isValid =
    text.length <= MAX_CHARS &&
    text.startsWith(OCI_PREFIX) &&
    HOST.test(host) &&
    isRepository(repository) &&
    DIGEST.test(digest)
  return isValid && extraParts.length === 0 ? { host, repository, tag: '', digest } : undefined
}

function isRepository(text: string): boolean {
  return text.length <= MAX_REPOSITORY_CHARS && text.split('/').every((part) => PATH_COMPONENT.test(part))
}

function invalidNameMessage(text: string, repository: string, digest: string | undefined): string {
  const summary = `'${text}' is not a valid image name`
  if (/^https?:\/\//.test(text)) return `${summary}: use the name that \`docker pull\` takes, like python:3.12`
  if (/\s/.test(text)) return `${summary}: it contains a space`
  if (digest !== undefined && !DIGEST.test(digest))
    return `${summary}: behind the @ stands sha256: with 64 digits, as \`docker images --digests\` shows it`
  const lower = text.toLowerCase()
  if (isRepository(repository.toLowerCase()) && !isRepository(repository))
    return `${summary}: image names must be lowercase; use ${lower}`
  if (text.endsWith(':')) return `${summary}: the tag after the colon is missing; use ${text}${DEFAULT_TAG}`
  return `${summary}: use one like python:3.12 or ghcr.io/OWNER/NAME:TAG, or a file from \`docker save\` like ./image.tar`
}
