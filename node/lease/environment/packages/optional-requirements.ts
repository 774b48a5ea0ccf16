/**
 * How the packages of a project are written into a job's requirements file. What providers have to know beyond the lines
 * stands in comments. A provider of 0.3.0 ignores them and is still safe: it changes no line before `start`, and finds no file
 * with the hash `NO_FILE`. It checks no hash of a package that it has already, so a constraint that nothing meets stands beside
 * such a line, which newer providers drop.
 */
import * as z from 'zod'
import type { Digest } from '../../../../protocol/messages/messages.ts'
import { valueIn } from '../../../core/text/json.ts'
import { LayerError, LayerErrorCode } from '../errors.ts'
import { digestOfText } from '../layer-names.ts'
import { Supplied } from './supplied.ts'

const MARK = /^# swarm: from line (\d+) on, what cannot be had may be missing$/m
const TERMS = '# swarm: project '

/** The hash of a line that has none of its own and must come from its source. A provider that has the source removes it. */
export const NO_FILE: string = '0'.repeat(64)

const Names = z.array(z.string().regex(/^[a-z0-9][a-z0-9-]*$/))

/** Indexes are named by `indexId`, so that providers do not learn private addresses. */
const Source = z.object({
  /** How many lines have this source. They follow the terms, source by source. */
  lines: z.number().int().nonnegative(),
  /** The index from which these packages alone come. */
  pinned: z.string().optional(),
  /** Indexes that come before all others, also for dependencies. */
  main: z.array(z.string()).optional(),
  /** Indexes and `--find-links` that are searched beside the default index. */
  extra: z.array(z.string()).optional(),
  /** The requester has searched these indexes, and what she found there is among the supplied packages. */
  isFetched: z.boolean().optional()
})
/** Where lines come from. One that names no index accepts only the file or build that its line names. */
export type Source = z.infer<typeof Source>

const Terms = z.object({
  /** Packages without which the job fails. */
  needed: Names.optional(),
  /** Packages that providers cannot install, and that the program does not import. */
  absent: Names.optional(),
  /** Packages that are in the working directory. They are not installed, even if others depend on them. */
  uploaded: Names.optional(),
  /** Lines that replace what packages ask of their dependencies. */
  overrides: z.array(z.string()).optional(),
  /** The versions of Ray that the project asks for, such as `==2.49.1`. */
  ray: z.string().max(100).optional(),
  /** Indexes that the job adds only for the packages that are pinned to them. */
  explicit: z.array(z.string()).optional(),
  /** The versions are those of a lock, and are never replaced. */
  isLocked: z.boolean().optional(),
  /** Packages that the user adds to a complete lock. As in `uv run --with`, what they need replaces locked versions. */
  added: Names.optional(),
  /** The versions in the user's local environment, by name. They are taken where the lines allow them. */
  preferred: z.record(z.string().regex(/^[a-z0-9][a-z0-9-]*$/), z.string().regex(/^\d[\w.!]*$/)).optional(),
  /** The lines are all that is installed, whatever their packages depend on. */
  isExact: z.boolean().optional(),
  /** Providers that build source packages install these. For others they are `absent`, `uploaded` or bound to a source. */
  supplied: z.array(Supplied).max(500).optional(),
  /** Only providers that build source packages can run the job. */
  needsBuilds: z.boolean().optional(),
  /** The locked source distributions of packages whose lines have no hash. */
  sdists: z.array(z.object({ name: z.string(), sha256: z.string().regex(/^[0-9a-f]{64}$/) })).optional(),
  sources: z.array(Source).optional()
})
export type Terms = z.infer<typeof Terms>

/** The part of a requirements file that was found in the project. Packages that the program does not need may be left out. */
export interface OptionalRequirements extends Terms {
  /** Its first line. */
  first: number
  /** The line from which on packages come from the provider's index, in another version if need be. */
  start: number
}

/** Names an index regardless of credentials and of a slash at its end. */
export function indexId(address: string): string {
  const url = URL.parse(address)
  const plain = url === null ? address : `${url.protocol}//${url.host}${url.pathname}`
  return digestOfText(plain.replace(/\/+$/, '')).slice(0, 32)
}

/** An override that holds nowhere, which takes a package out of all dependencies. */
export function excluding(name: string): string {
  return `${name} ; sys_platform == "never"`
}

/** The first line of a project's packages. */
export function termsLine(terms: Terms): string {
  return `${TERMS}${JSON.stringify(terms)}`
}

/** Adds a project's packages to a requirements file, which can be empty. @throws LayerError requirements */
export function withOptionalRequirements(required: string, optional: string): string {
  // The empty line ends a last line that a backslash continues.
  const before = required === '' ? '' : `${required}\n\n`
  const bound = termsIn(optional.split('\n', 1)[0] ?? '').sources?.reduce((sum, { lines }) => sum + lines, 1) ?? 0
  const start = before.split('\n').length + bound
  return `${before}${optional}\n\n# swarm: from line ${start} on, what cannot be had may be missing\n`
}

/** Undefined if no part of the file is from a project. @throws LayerError requirements */
export function optionalRequirementsIn(text: string): OptionalRequirements | undefined {
  const start = MARK.exec(text)?.[1]
  if (start === undefined) return undefined
  const rows = text.split('\n')
  const at = rows.findIndex((row) => row.startsWith(TERMS))
  // Lines before the project's, such as a notebook's server, need their dependencies.
  const beside = at > 0 && { isExact: false }
  return { ...termsIn(rows[at] ?? ''), ...beside, first: at < 0 ? Number(start) : at + 2, start: Number(start) }
}

/** Names a requirements file regardless of which packages its program needs, which is all that scripts differ in. */
export function projectDigest(text: string): Digest {
  const ofProject = (row: string): string =>
    row.startsWith(TERMS) ? JSON.stringify({ ...termsIn(row), needed: undefined }) : row
  // No requirements file has this first line, so none has the same digest.
  return digestOfText(['--project', ...text.split('\n').map(ofProject)].join('\n'))
}

function termsIn(row: string): Terms {
  if (!row.startsWith(TERMS)) return {}
  const { data } = Terms.safeParse(valueIn(row.slice(TERMS.length)))
  if (data !== undefined) return data
  throw new LayerError(LayerErrorCode.requirements, `the line '${TERMS}…' is not valid: delete it`)
}
