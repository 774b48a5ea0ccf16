/**
 * A project's requirements, exactly as its files declare them. They reach providers in an environment variable, so only
 * the job's members see them.
 */
import * as z from 'zod'
import { tryParseJson } from '../../../core/text/json.ts'

/** The check gets them in a variable, also nested in another variable, and Linux limits each to 128 KiB. */
const MAX_BYTES = 64_000

export const LOST_CONDA = 'wheels instead of the conda environment, without its own Python, programs and variables'

const Texts = z.array(z.string())

const DeclaredFile = z.object({
  /** The file's name, or `--with`. */
  from: z.string(),
  /** Such as `torch[opt-einsum]>=2 ; python_version < "3.13"`, without hashes and URLs. */
  requirements: Texts,
  /** In each inner list, at least one requirement must be met. */
  alternatives: z.array(Texts).optional(),
  /** Constraints apply only to packages that something else requires. */
  constraints: Texts.optional(),
  /**
   * Requirements for packages from git, a URL or a path. A package with the same name from an index does not satisfy
   * them.
   */
  direct: Texts.optional(),
  /** Like `direct`, but the package name is only guessed from the repository or directory. */
  unnamed: Texts.optional()
})
export type DeclaredFile = z.infer<typeof DeclaredFile>

export const Declarations = z.object({
  files: z.array(DeclaredFile).optional(),
  python: z.array(z.object({ from: z.string(), range: z.string() })).optional(),
  /** Set if only building the project reveals its dependencies, as with `setup.py`. */
  computed: z.object({ from: z.string(), extras: Texts }).optional(),
  /** The packages (and `python`) whose declared requirements the user has overridden. */
  overridden: Texts.optional(),
  /** Known differences that inspecting the installed packages would not reveal, such as an unreadable file. */
  known: Texts.optional()
})
export type Declarations = z.infer<typeof Declarations>

export function decodeDeclarations(text: string): Declarations {
  return (
    Declarations.safeParse(tryParseJson(text)).data ?? { known: [unchecked('the packages', 'the list is not valid')] }
  )
}

export function encodeDeclarations(declarations: Declarations): string {
  const text = JSON.stringify(declarations)
  if (Buffer.byteLength(text) <= MAX_BYTES) return text
  return JSON.stringify({ known: [unchecked('the packages', 'the project declares too many')] })
}

/** The message for something that could not be checked, which counts as a difference. */
export function unchecked(subject: string, reason: string): string {
  return `${subject} could not be checked: ${reason}`
}

/**
 * @param lines the lines of a requirements file. Options, paths and URLs are dropped, and `-c ` starts a constraint.
 */
export function declaredFile(from: string, lines: readonly string[]): DeclaredFile {
  const strippedLines = [...new Set(lines.map((line) => line.replace(/\s+--\w.*/, '')))]
  return {
    from,
    requirements: strippedLines.filter((line) => /^\w[^@/]*$/.test(line)),
    constraints: strippedLines.flatMap((line) => /^-c (\w[^@/]*)$/.exec(line)?.[1] ?? [])
  }
}
