/** The package indexes that a requirements file chooses, from its lines to the settings of pip and uv. */
import { allowedIndex, type IndexNeeds, isIndex, MAX_INDEX_CHARS } from '../../../../protocol/fit/indexes.ts'
import { cudaOfBuild } from './cuda.ts'
import { LayerError, LayerErrorCode } from '../errors.ts'
import type { PipHost } from './pip.ts'
import type { PipSettings } from './pip-settings.ts'
import { type LogicalLine, logicalLines, placeOf } from './requirements.ts'

/** `--index-url URL`, `-i URL` or `--extra-index-url URL`, also with `=`. */
const LINE = /^(?:(--extra-index-url)|--index-url|-i)(?:\s*=\s*|\s+)(\S.*)$/

/**
 * Takes the indexes out of a requirements file. Their lines become comments, so that two files that differ in them still
 * have different digests.
 * @throws LayerError requirements
 */
export function takeIndexes(text: string): { text: string; indexes: IndexNeeds } {
  const lines = logicalLines(text).filter((line) => LINE.test(line.text))
  if (lines.length === 0) return { text, indexes: {} }
  const rows = text.split('\n').map((row) => (LINE.test(row.trim()) ? `# ${row}` : row))
  return { text: rows.join('\n'), indexes: readIndexes(lines) }
}

/** Reads the lines that name indexes. Of several `--index-url` the last one counts, as for pip. */
function readIndexes(lines: readonly LogicalLine[]): IndexNeeds {
  const needs: { index?: string; extraIndexes: string[] } = { extraIndexes: [] }
  for (const line of lines) {
    const [, isExtra, typed = ''] = LINE.exec(line.text) ?? []
    const url = typed.replace(/^(["'])(.*)\1$/, '$2')
    if (!isIndex(url)) {
      // The address may hold a password, so the message does not repeat it.
      const reason = 'an index must be a plain URL like https://download.pytorch.org/whl/cu130, without a password'
      throw new LayerError(LayerErrorCode.requirements, `${placeOf(line)}: ${reason}`)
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

/** The major CUDA version of PyTorch's index, '' for another build, and undefined if torch comes from PyPI. */
export function cudaOfIndex({ index, extraIndexes = [] }: IndexNeeds): string | undefined {
  const [build] = [index ?? '', ...extraIndexes].flatMap((url) => /\/whl\/(cpu|cu\d{2,3})\/?$/.exec(url)?.[1] ?? [])
  if (build !== undefined) return cudaOfBuild(build)
  return index === undefined || index === '' ? undefined : ''
}

/** Whether the owner's own settings replace PyPI, as with a mirror. Then jobs must not go around it. */
export function hasOwnIndex({ env }: Pick<PipSettings, 'env'>): boolean {
  return env['PIP_INDEX_URL'] !== undefined || env['PIP_NO_INDEX'] !== undefined
}

/**
 * The same host, whose pip and uv also use the job's indexes.
 * @param allowed the owner's list
 * @throws LayerError failed, if the list does not have one of them
 */
export function withIndexes<H extends PipHost>(host: H, needs: IndexNeeds, allowed: readonly string[]): H {
  const { index = '', extraIndexes = [] } = needs
  if (index === '' && extraIndexes.length === 0) return host
  const use = (url: string): string => {
    const found = allowedIndex(allowed, url)
    if (found !== undefined) return found
    throw new LayerError(LayerErrorCode.failed, `this provider does not allow the package index ${url}`)
  }
  const own: Record<string, string> = index === '' ? {} : { PIP_INDEX_URL: use(index) }
  const extra = extraIndexes.map(use)
  const settings = async (): Promise<PipSettings> => {
    const { env: all, ...rest } = await host.settings()
    // The owner allows this index although pip uses none here.
    const { PIP_NO_INDEX: _, ...env } = all
    const extras = [...(env['PIP_EXTRA_INDEX_URL']?.split(' ') ?? []), ...extra].join(' ')
    return { ...rest, env: { ...env, ...own, ...(extras === '' ? {} : { PIP_EXTRA_INDEX_URL: extras }) } }
  }
  return { ...host, settings }
}
