/**
 * A job's conda environment spec. It reaches providers in an environment variable, so only the job's members see it.
 */
import * as z from 'zod'

/**
 * Providers that install wheels instead pass the variable on to the program, and Linux limits a variable to 128 KiB.
 */
export const MAX_SPEC_BYTES = 100_000

export const CondaSpec = z.object({
  /** The name by which the job's scripts activate the environment. */
  name: z.string().optional(),
  /** The path of a `pixi.lock` in the upload, which replaces `specs`, and its Python minor version. */
  lock: z.object({ path: z.string(), python: z.string().optional() }).optional(),
  /** Match specs without a channel, such as `numpy=1.26`. */
  specs: z.array(z.string()),
  /** Lines of a requirements file. Those that begin with `-c ` are constraints. */
  pip: z.array(z.string()),
  variables: z.record(z.string().regex(/^[A-Za-z_]\w*$/), z.string()),
  /** The file's public channels, which are replaced with conda-forge. */
  replaced: z.array(z.string()),
  /** Whether the program imports Ray. If so, the environment needs the same Python as the job's cluster. */
  usesRay: z.boolean(),
  /** If true, the job must not fall back to wheels. */
  isRequired: z.boolean()
})
export type CondaSpec = z.infer<typeof CondaSpec>

export function specName(spec: string): string {
  return /^[\w.-]*/.exec(spec)?.[0].toLowerCase() ?? ''
}

export function isTooLarge(spec: CondaSpec): boolean {
  return Buffer.byteLength(JSON.stringify(spec)) > MAX_SPEC_BYTES
}

/** @param python the version of `--python`, which replaces the file's, or '' */
export function withPython(spec: CondaSpec, python: string): CondaSpec {
  const specs =
    python === '' ? spec.specs : [...spec.specs.filter((each) => specName(each) !== 'python'), `python=${python}`]
  return { ...spec, specs }
}
