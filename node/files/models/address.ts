/**
 * Addresses of models and datasets on a hub: `hf:OWNER/MODEL@REVISION/FILES`. Revision and files are optional. The
 * syntax follows Hugging Face's file system URLs, `hf://OWNER/MODEL@REVISION/PATH`, which are accepted too.
 */
import { ModelError, ModelErrorCode } from './errors.ts'

const SCHEME_PATTERN = /^hf:(\/\/)?/
const NAME = /^[A-Za-z0-9][A-Za-z0-9._-]{0,95}$/
const COMMIT = /^[0-9a-f]{40}$/
/** The prefix of dataset repositories. */
const DATASETS_PREFIX = 'datasets/'
const MAX_CHARS = 1024

export interface HubAddress {
  /** `OWNER/MODEL`, or `datasets/OWNER/NAME`. */
  repository: string
  /** A branch, tag or commit. */
  revision: string
  /** Comma-separated file patterns. If empty, `chooseFiles` selects the files. */
  files: string
}

/** Whether a string is a hub address rather than a path. */
export function isHubAddress(text: string): boolean {
  return SCHEME_PATTERN.test(text)
}

/** @throws ModelError address, with a hint about the valid syntax */
export function parseHubAddress(text: string): HubAddress {
  const withoutScheme = text.replace(SCHEME_PATTERN, '')
  const prefix = withoutScheme.startsWith(DATASETS_PREFIX) ? DATASETS_PREFIX : ''
  const [owner = '', nameAndRevision = '', ...files] = withoutScheme.slice(prefix.length).split('/')
  const [name = '', revision = 'main', ...extraParts] = nameAndRevision.split('@')
  const address = { repository: `${prefix}${owner}/${name}`, revision: decodeOrEmpty(revision), files: files.join('/') }
  const isWellFormed = isHubAddress(text) && text.length <= MAX_CHARS && !hasControlChars(text)
  if (isWellFormed && isRepository(address.repository) && extraParts.length === 0 && isRevision(address.revision))
    return address
  throw new ModelError(
    ModelErrorCode.address,
    `'${text.slice(0, 200)}' is not accepted; use hf:OWNER/MODEL, like hf:Qwen/Qwen3-0.6B, optionally followed by @REVISION or /FILES`
  )
}

export function hubAddressText({ repository, revision, files }: HubAddress): string {
  return `hf:${repository}@${encodeURIComponent(revision)}${files === '' ? '' : `/${files}`}`
}

/** Whether a string is `OWNER/MODEL` or `datasets/OWNER/NAME`, and so is safe to put into a URL. */
export function isRepository(text: string): boolean {
  const names = (text.startsWith(DATASETS_PREFIX) ? text.slice(DATASETS_PREFIX.length) : text).split('/')
  return names.length === 2 && names.every((name) => NAME.test(name) && !name.includes('..'))
}

/** Parses a manifest's `hub` field, `REPOSITORY@COMMIT`. Returns undefined for anything else. */
export function parsePinned(hub: string): { repository: string; commit: string } | undefined {
  const [repository = '', commit = '', ...extraParts] = hub.split('@')
  return isRepository(repository) && COMMIT.test(commit) && extraParts.length === 0 ? { repository, commit } : undefined
}

/**
 * Whether a string is a valid branch, tag or commit. Branches such as `refs/pr/1` have slashes, which an address writes
 * as %2F.
 */
export function isRevision(text: string): boolean {
  return /^[A-Za-z0-9][A-Za-z0-9._/-]{0,127}$/.test(text) && !text.includes('..')
}

function decodeOrEmpty(text: string): string {
  try {
    return decodeURIComponent(text)
  } catch {
    return ''
  }
}

function hasControlChars(text: string): boolean {
  return /[\u0000-\u001f\u007f]/.test(text)
}
