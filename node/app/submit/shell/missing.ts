/** What the user's shell has, and a job would lack. */
import type { FieldFlags } from '../../../jobs/fields/table.ts'

export interface ShellProject {
  /** The job's working directory on this machine. */
  dir: string
  /** The root of its git repository. It is `dir` if there is none, or if the root is a home directory or above one. */
  root: string
  fields: FieldFlags
  command: readonly string[]
  /** The shell's variables. */
  env: NodeJS.ProcessEnv
}

export interface Missing {
  kind: 'environment' | 'repository' | 'path' | 'variable'
  /** What consent remembers: a path relative to the root, a variable's name, or the environment's directory. */
  name: string
  /** For the question, such as `data/ (40 MB)`. */
  label: string
  /** The fields that send it. Lists add to those that the job has. */
  fields: FieldFlags
}
