/** What a job asks of conda. It reaches providers in a variable, so only the job's members see it. */
import * as z from 'zod'

/** Providers that install wheels instead pass the variable on to the program, and Linux allows 128 KiB for one. */
export const MAX_SPEC_BYTES = 100_000

export const CondaSpec = z.object({
  /** The name by which the job's scripts activate the environment. */
  name: z.string().optional(),
  /** A `pixi.lock` in the upload, which replaces `specs`, and its minor version of Python. */
  lock: z.object({ path: z.string(), python: z.string().optional() }).optional(),
  /** Match specs without a channel, such as `numpy=1.26`. */
  specs: z.array(z.string()),
  /** Lines of a requirements file. Those that begin with `-c ` are constraints. */
  pip: z.array(z.string()),
  variables: z.record(z.string().regex(/^[A-Za-z_]\w*$/), z.string()),
  /** The file's public channels, in whose place conda-forge is used. */
  replaced: z.array(z.string()),
  /** The program imports Ray, so the environment needs the Python of the job's cluster. */
  usesRay: z.boolean(),
  /** Wheels are no substitute. */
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
