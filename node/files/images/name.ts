/** Names of images as Docker has them: `python:3.12`, `ghcr.io/owner/name@sha256:…`, `localhost:5000/name`. */
import { ImageError, ImageErrorCode } from './errors.ts'

/** The registry of names that do not say one. */
export const DOCKER_HUB = 'docker.io'
const DEFAULT_TAG = 'latest'

const HOST =
  /^([A-Za-z0-9]([A-Za-z0-9-]*[A-Za-z0-9])?(\.[A-Za-z0-9]([A-Za-z0-9-]*[A-Za-z0-9])?)*|\[[0-9a-fA-F:]+\])(:\d{1,5})?$/
const PART = /^[a-z0-9]+((\.|_|__|-+)[a-z0-9]+)*$/
const TAG = /^[A-Za-z0-9_][A-Za-z0-9_.-]{0,127}$/
const DIGEST = /^sha256:[0-9a-f]{64}$/
const MAX_REPOSITORY_CHARS = 255
/** Room for a host, a repository, a tag and a digest. */
const MAX_CHARS = 1024
/** In front of the address of a registry's image in a list of files. */
const PINNED = 'oci:'

export interface ImageName {
  /** With its port, such as `localhost:5000`. */
  host: string
  /** Such as `library/python`. */
  repository: string
  /** Empty if only the digest was given. */
  tag: string
  /** `sha256:…` of the manifest, if it was given. It counts before the tag. */
  digest?: string
}

/** @throws ImageError name, with what is accepted */
export function parseImageName(text: string): ImageName {
  const given = text.slice(0, MAX_CHARS).replace(/^docker:\/\//, '')
  const [named = '', digest, ...more] = given.split('@')
  const [first = '', ...rest] = named.split('/')
  // As Docker does: only what looks like a host is one.
  const hasHost = rest.length > 0 && /[.:A-Z]|^localhost$/.test(first)
  const host = hasHost ? first.toLowerCase() : DOCKER_HUB
  const path = hasHost ? rest.join('/') : named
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
  const isRight =
    text.length <= MAX_CHARS &&
    more.length === 0 &&
    HOST.test(host) &&
    isRepository(repository) &&
    (tag === '' ? colon < 0 : TAG.test(tag))
  if (isRight && (digest === undefined || DIGEST.test(digest))) return name
  throw new ImageError(ImageErrorCode.name, problemOf(text.slice(0, 300), repository, digest))
}

/** The whole name, as messages have it. */
export function imageNameText({ host, repository, tag, digest }: ImageName): string {
  return `${host}/${repository}${tag === '' ? '' : `:${tag}`}${digest === undefined ? '' : `@${digest}`}`
}

/** What a list of files says about the registry that has them. */
export function pinnedAddress({ host, repository }: ImageName, digest: string): string {
  return `${PINNED}${host}/${repository}@${digest}`
}

/** Reads what `pinnedAddress` wrote. Undefined for anything else. */
export function parsePinnedAddress(text: string): (ImageName & { digest: string }) | undefined {
  const [named = '', digest = '', ...more] = text.slice(PINNED.length).split('@')
  const [host = '', ...path] = named.split('/')
  const repository = path.join('/')
  const isRight =
    text.length <= MAX_CHARS &&
    text.startsWith(PINNED) &&
    HOST.test(host) &&
    isRepository(repository) &&
    DIGEST.test(digest)
  return isRight && more.length === 0 ? { host, repository, tag: '', digest } : undefined
}

function isRepository(text: string): boolean {
  return text.length <= MAX_REPOSITORY_CHARS && text.split('/').every((part) => PART.test(part))
}

function problemOf(text: string, repository: string, digest: string | undefined): string {
  const what = `'${text}' is not a valid image name`
  if (/^https?:\/\//.test(text)) return `${what}: use the name that \`docker pull\` takes, like python:3.12`
  if (/\s/.test(text)) return `${what}: it contains a space`
  if (digest !== undefined && !DIGEST.test(digest))
    return `${what}: behind the @ stands sha256: with 64 digits, as \`docker images --digests\` shows it`
  const lower = text.toLowerCase()
  if (isRepository(repository.toLowerCase()) && !isRepository(repository))
    return `${what}: image names must be lowercase; use ${lower}`
  if (text.endsWith(':')) return `${what}: the tag after the colon is missing; use ${text}${DEFAULT_TAG}`
  return `${what}: use one like python:3.12 or ghcr.io/OWNER/NAME:TAG, or a file from \`docker save\` like ./image.tar`
}
