/** Parses the package indexes that a requirements file specifies, and applies them to the settings of pip and uv. */
import { allowedIndex, type IndexNeeds, isIndex, MAX_INDEX_CHARS } from '../../../../protocol/fit/indexes.ts'
import { cudaOfBuild } from './cuda.ts'
import { LayerError, LayerErrorCode } from '../errors.ts'
import type { PipHost } from './pip.ts'
import type { PipSettings } from './pip-settings.ts'
import { type LogicalLine, logicalLines, formatRequirementLocation } from './requirements.ts'

/** `--index-url URL`, `-i URL` or `--extra-index-url URL`, also with `=`. */
const INDEX_LINE = /^(?:(--extra-index-url)|--index-url|-i)(?:\s*=\s*|\s+)(\S.*)$/

/**
 * Extracts the indexes from a requirements file. Their lines are commented out rather than removed, so that files with
 * different indexes still have different digests.
 * @throws LayerError requirements
 */
export function takeIndexes(text: string): { text: string; indexes: IndexNeeds } {
  const lines = logicalLines(text).filter((line) => INDEX_LINE.test(line.text))
  if (lines.length === 0) return { text, indexes: {} }
  const rows = text.split('\n').map((row) => (INDEX_LINE.test(row.trim()) ? `# ${row}` : row))
  return { text: rows.join('\n'), indexes: readIndexes(lines) }
}

/** Parses the index lines. As in pip, the last `--index-url` wins. */
function readIndexes(lines: readonly LogicalLine[]): IndexNeeds {
  const needs: { index?: string; extraIndexes: string[] } = { extraIndexes: [] }
  for (const line of lines) {
    const [, isExtra, rawUrl = ''] = INDEX_LINE.exec(line.text) ?? []
    const url = rawUrl.replace(/^(["'])(.*)\1$/, '$2')
    if (!isIndex(url)) {
      // The URL may contain a password, so the message does not quote it.
      const reason = 'an index must be a plain URL like https://download.pytorch.org/whl/cu130, without a password'
      throw new LayerError(LayerErrorCode.requirements, `${formatRequirementLocation(line)}: ${reason}`)
    }
    if (isExtra === undefined) needs.index = url
    else if (!needs.extraIndexes.includes(url)) needs.extraIndexes.push(url)
  }
  const { index, extraIndexes } = needs
  if ([index ?? '', ...extraIndexes].join('').length > MAX_INDEX_CHARS)
    throw new LayerError(
      LayerErrorCode.requirements,
      'the requirements name too many package indexes: one or two are enough'
    )
  return { ...(index === undefined ? {} : { index }), ...(extraIndexes.length === 0 ? {} : { extraIndexes }) }
}

/**
 * The CUDA version of the job's PyTorch index, '' for a non-CUDA or unknown index, and undefined if torch comes from
 * PyPI.
 */
export function cudaOfIndex({ index, extraIndexes = [] }: IndexNeeds): string | undefined {
  const [build] = [index ?? '', ...extraIndexes].flatMap((url) => /\/whl\/(cpu|cu\d{2,3})\/?$/.exec(url)?.[1] ?? [])
  if (build !== undefined) return cudaOfBuild(build)
  return index === undefined || index === '' ? undefined : ''
}

/** Whether the owner's settings replace PyPI, as with a mirror. If so, jobs must not bypass them. */
export function hasOwnIndex({ env }: Pick<PipSettings, 'env'>): boolean {
  return env['PIP_INDEX_URL'] !== undefined || env['PIP_NO_INDEX'] !== undefined
}

export const PRIVATE_INDEX_REFUSAL = "this provider's package index is private, and serves only its owner's friends"

/** Whether pip logs in to an index as the owner: with a password or token in its URL, or a client certificate. */
export function hasIndexLogin({ env }: Pick<PipSettings, 'env'>): boolean {
  const locations = ['PIP_INDEX_URL', 'PIP_EXTRA_INDEX_URL', 'PIP_FIND_LINKS'].flatMap(
    (name) => env[name]?.split(' ') ?? []
  )
  const urls = locations.flatMap((location) => URL.parse(location) ?? [])
  return (
    Boolean(env['PIP_CLIENT_CERT']) ||
    urls.some(({ username, password, search }) => username + password + search !== '')
  )
}

/**
 * Returns a copy of `host` whose pip and uv also use the job's indexes.
 * @param allowed the indexes that the owner allows
 * @throws LayerError failed, if one of the job's indexes is not allowed
 */
export function withIndexes<H extends PipHost>(host: H, needs: IndexNeeds, allowed: readonly string[]): H {
  const { index = '', extraIndexes = [] } = needs
  if (index === '' && extraIndexes.length === 0) return host
  const requireAllowed = (url: string): string => {
    const found = allowedIndex(allowed, url)
    if (found !== undefined) return found
    throw new LayerError(LayerErrorCode.failed, `this provider does not allow the package index ${url}`)
  }
  const mainIndexEnv: Record<string, string> = index === '' ? {} : { PIP_INDEX_URL: requireAllowed(index) }
  const extra = extraIndexes.map(requireAllowed)
  const settings = async (): Promise<PipSettings> => {
    const { env: hostEnv, ...rest } = await host.settings()
    // Drop `no-index`: the owner allows the job's index even if pip normally uses none here.
    const { PIP_NO_INDEX: _, ...env } = hostEnv
    const extras = [...(env['PIP_EXTRA_INDEX_URL']?.split(' ') ?? []), ...extra].join(' ')
    return { ...rest, env: { ...env, ...mainIndexEnv, ...(extras === '' ? {} : { PIP_EXTRA_INDEX_URL: extras }) } }
  }
  return { ...host, settings }
}
