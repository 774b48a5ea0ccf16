/** What the user's shell has, and a job would lack. */
import type { FieldFlags } from '../../../jobs/fields/parts.ts'

export interface ShellProject {
  /** The job's working directory on this machine. */
  dir: string
  /** The root of its git repository. It is `dir` if there is none, or if the root is a home directory or above one. */
  root: string
  fields: FieldFlags
  command: readonly string[]
  /** The shell's variables. */
  env: NodeJS.ProcessEnv
  /** The names of the variables that the job gets from a job file or an earlier job. */
  variables?: readonly string[]
  /** Absolute paths that are never offered. */
  without?: readonly string[]
  /** Whether the job is interactive, like a notebook, and so has no program yet. */
  isOpen?: boolean | undefined
}

export interface Missing {
  kind: 'environment' | 'repository' | 'path' | 'variable'
  /** What consent remembers: a path relative to the root, a variable's name, or the environment's directory. */
  name: string
  /** For the question, such as `data/ (40 MB)`. */
  label: string
  /** The fields that send it. Lists add to those that the job has. */
  fields: FieldFlags
  /** Set if nothing shows that the job needs it. An earlier yes still sends it. */
  isUnasked?: boolean
  /** The absolute paths by which a program may name an ignored path. */
  paths?: string[]
  /** What the command or its code names of it: a variable, or paths as `.swarmignore` would list them. */
  named?: string[]
}

/** The name of the item for `--git-history`, which a yes to the repository does not cover. */
export const GIT_HISTORY = '.git/history/all'

/** Also true for a stored yes to the commits since the last tag, which does not cover all commits. */
export function isGitHistory({ kind, name }: Pick<Missing, 'kind' | 'name'>): boolean {
  return kind === 'repository' && name.startsWith('.git/history')
}

/** No field sends a path outside the project to its place, so it can only be declined. */
export function isOutside({ kind, name }: Pick<Missing, 'kind' | 'name'>): boolean {
  return kind === 'path' && name.startsWith('/')
}

export interface MapInputs {
  inputs: readonly string[]
  /** The directory that they are relative to. */
  from: string
}

/** A job before its fields are read. */
export interface ShellJob<Fields extends FieldFlags = FieldFlags & { unset?: string[] }> {
  fields: Fields
  command: readonly string[]
  variables?: Record<string, string> | undefined
  /** Files that are not uploaded with the code. */
  secretFiles?: string[] | undefined
  map?: MapInputs | undefined
  isOpen?: boolean | undefined
}

/** Returns a job's fields, with those that the user has consented to. */
export type Amend = <Fields extends FieldFlags>(job: ShellJob<Fields>) => Fields

export const AS_DECLARED: Amend = ({ fields }) => fields

export function withMissing<Fields extends object>(
  fields: Fields,
  missing: ReadonlyArray<Pick<Missing, 'fields'>>
): Fields {
  const all = { ...fields } as Record<string, unknown>
  for (const [name, value] of missing.flatMap((item) => Object.entries(item.fields)))
    all[name] = Array.isArray(value) ? [...new Set([all[name] ?? [], value].flat())] : value
  return all as Fields
}
