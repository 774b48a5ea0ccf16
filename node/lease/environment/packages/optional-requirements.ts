/**
 * Encodes a project's auto-detected packages in a job's requirements file. Metadata for providers (`Terms`) goes in
 * comment lines. Some packages are bound to a specific source, and must never come from a provider's default index.
 */
import * as z from 'zod'
import type { Digest } from '../../../../protocol/messages/messages.ts'
import { tryParseJson } from '../../../core/text/json.ts'
import { LayerError, LayerErrorCode } from '../errors.ts'
import { digestOfText } from '../layer-names.ts'
import { Supplied } from './supplied.ts'

const OPTIONAL_START_MARKER = /^# swarm: from line (\d+) on, what cannot be had may be missing$/m
const METADATA_PREFIX = '# swarm: project '

/**
 * A placeholder hash for a line that has none and must come from a specific source. A provider that has the source
 * removes it.
 */
export const NO_FILE: string = '0'.repeat(64)

const Names = z.array(z.string().regex(/^[a-z0-9][a-z0-9-]*$/))

/** Indexes are identified by `indexId`, so that providers do not learn private URLs. */
const Source = z.object({
  /** How many requirement lines have this source. They follow the metadata line, grouped by source. */
  lines: z.number().int().nonnegative(),
  /** The only index that these packages may come from. */
  pinned: z.string().optional(),
  /** Indexes that take priority over all others, also for dependencies. */
  main: z.array(z.string()).optional(),
  /** Indexes and `--find-links` locations that are searched in addition to the default index. */
  extra: z.array(z.string()).optional(),
  /** Whether the requester has already searched these indexes, and included the results in `supplied`. */
  isFetched: z.boolean().optional()
})
/**
 * The source of a group of lines. A source without an index accepts only the exact file or build that each line
 * specifies.
 */
export type Source = z.infer<typeof Source>

const Terms = z.object({
  /** Packages without which the job fails. */
  needed: Names.optional(),
  /** Packages that providers cannot install, and that the program does not import. */
  absent: Names.optional(),
  /** Packages that are in the working directory. They are not installed, even if others depend on them. */
  uploaded: Names.optional(),
  /** Requirements that override what packages declare for their dependencies. */
  overrides: z.array(z.string()).optional(),
  /** The Ray version range that the project requires, such as `==2.49.1`. */
  ray: z.string().max(100).optional(),
  /** Indexes that the job adds only for the packages that are pinned to them. */
  explicit: z.array(z.string()).optional(),
  /** Whether the versions come from a lock file, and so are never replaced. */
  isLocked: z.boolean().optional(),
  /**
   * Packages that the user adds to a complete lock. As in `uv run --with`, their requirements override locked versions.
   */
  added: Names.optional(),
  /**
   * The versions in the user's local environment, keyed by name. They are preferred where the requirements allow them.
   */
  preferred: z.record(z.string().regex(/^[a-z0-9][a-z0-9-]*$/), z.string().regex(/^\d[\w.!]*$/)).optional(),
  /** The user's Python if providers lack it, and the project's packages that came as wheels for only that version. */
  oldPython: z.object({ version: z.string().regex(/^\d\.\d+$/), compiled: Names }).optional(),
  /** Whether to install exactly these lines, ignoring their dependencies. */
  isExact: z.boolean().optional(),
  /**
   * Packages that the requester supplies. Providers that build source packages install them. For other providers, they
   * are listed as `absent` or `uploaded`, or are bound to a source.
   */
  supplied: z.array(Supplied).max(500).optional(),
  /** Whether only providers that build source packages can run the job. */
  needsBuilds: z.boolean().optional(),
  /** The locked source distributions of packages whose lines have no hash. */
  sdists: z.array(z.object({ name: z.string(), sha256: z.string().regex(/^[0-9a-f]{64}$/) })).optional(),
  sources: z.array(Source).optional()
})
export type Terms = z.infer<typeof Terms>

/**
 * The section of a requirements file that was detected from the project. Packages that the program does not need may be
 * omitted.
 */
export interface OptionalRequirements extends Terms {
  /** The line number at which the section starts. */
  first: number
  /** The first line whose package may come from the provider's index, in another version if necessary. */
  start: number
}

/** Hashes an index URL, ignoring credentials and trailing slashes. */
export function indexId(address: string): string {
  const url = URL.parse(address)
  const normalizedUrl = url === null ? address : `${url.protocol}//${url.host}${url.pathname}`
  return digestOfText(normalizedUrl.replace(/\/+$/, '')).slice(0, 32)
}

/** Returns an override whose marker is never true, which removes a package from all dependencies. */
export function exclusionOverride(name: string): string {
  return `${name} ; sys_platform == "never"`
}

/** Formats the metadata line (`Terms`) that starts a project's section. */
export function termsLine(terms: Terms): string {
  return `${METADATA_PREFIX}${JSON.stringify(terms)}`
}

/** Adds a project's packages to a requirements file, which can be empty. @throws LayerError requirements */
export function withOptionalRequirements(required: string, optional: string): string {
  // The blank line terminates a last line that ends in a backslash.
  const requiredPart = required === '' ? '' : `${required}\n\n`
  const sourceBoundLines =
    termsIn(optional.split('\n', 1)[0] ?? '').sources?.reduce((sum, { lines }) => sum + lines, 1) ?? 0
  const start = requiredPart.split('\n').length + sourceBoundLines
  return `${requiredPart}${optional}\n\n# swarm: from line ${start} on, what cannot be had may be missing\n`
}

/**
 * Returns undefined if the file has no project section.
 * @throws LayerError requirements
 */
export function optionalRequirementsIn(text: string): OptionalRequirements | undefined {
  const start = OPTIONAL_START_MARKER.exec(text)?.[1]
  if (start === undefined) return undefined
  const rows = text.split('\n')
  const at = rows.findIndex((row) => row.startsWith(METADATA_PREFIX))
  // Lines before the project's section, such as a notebook's server, need their dependencies installed.
  const exactOverride = at > 0 && { isExact: false }
  return { ...termsIn(rows[at] ?? ''), ...exactOverride, first: at < 0 ? Number(start) : at + 2, start: Number(start) }
}

/** A digest of a requirements file that ignores `needed`, the only part that differs between a project's scripts. */
export function projectDigest(text: string): Digest {
  const withoutNeeded = (row: string): string =>
    row.startsWith(METADATA_PREFIX) ? JSON.stringify({ ...termsIn(row), needed: undefined }) : row
  // No requirements file starts with this line, so the digest cannot collide with a file's.
  return digestOfText(['--project', ...text.split('\n').map(withoutNeeded)].join('\n'))
}

function termsIn(row: string): Terms {
  if (!row.startsWith(METADATA_PREFIX)) return {}
  const { data } = Terms.safeParse(tryParseJson(row.slice(METADATA_PREFIX.length)))
  if (data !== undefined) return data
  throw new LayerError(LayerErrorCode.requirements, `the line '${METADATA_PREFIX}…' is not valid: delete it`)
}
