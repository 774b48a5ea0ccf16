/** What a project declares, as its files say it. It reaches providers in a variable, so only the job's members see it. */
import * as z from 'zod'
import { valueIn } from '../../../core/text/json.ts'

/** Older providers pass the variable on to the program, also inside another one, and Linux allows 128 KiB for each. */
const MAX_BYTES = 64_000

export const LOST_CONDA = 'wheels instead of the conda environment, without its own Python, programs and variables'

const Texts = z.array(z.string())

const DeclaredFile = z.object({
  /** Its name, or `--with`. */
  from: z.string(),
  /** Such as `torch[opt-einsum]>=2 ; python_version < "3.13"`, without hashes and addresses. */
  requirements: Texts,
  /** Of each list, one requirement has to hold. */
  alternatives: z.array(Texts).optional(),
  /** These hold only for packages that something else requires. */
  constraints: Texts.optional(),
  /** Requirements for packages from git, a URL or a path. A namesake from an index does not meet them. */
  direct: Texts.optional(),
  /** The same, where the name is only that of the repository or directory. */
  unnamed: Texts.optional()
})
export type DeclaredFile = z.infer<typeof DeclaredFile>

export const Declarations = z.object({
  files: z.array(DeclaredFile).optional(),
  python: z.array(z.object({ from: z.string(), range: z.string() })).optional(),
  /** Set if only the project's build can tell its dependencies, as with `setup.py`. */
  computed: z.object({ from: z.string(), extras: Texts }).optional(),
  /** Packages, and `python`, for which the user has replaced what the metadata of the project or a package asks for. */
  overridden: Texts.optional(),
  /** Differences that installed packages do not show, such as a file that cannot be read. */
  known: Texts.optional()
})
export type Declarations = z.infer<typeof Declarations>

export function decodeDeclarations(text: string): Declarations {
  return Declarations.safeParse(valueIn(text)).data ?? { known: [unchecked('the packages', 'the list is not valid')] }
}

export function encodeDeclarations(declarations: Declarations): string {
  const text = JSON.stringify(declarations)
  if (Buffer.byteLength(text) <= MAX_BYTES) return text
  return JSON.stringify({ known: [unchecked('the packages', 'the project declares too many')] })
}

/** What cannot be checked counts as a difference. */
export function unchecked(what: string, why: string): string {
  return `${what} could not be checked: ${why}`
}

/** @param lines of a requirements file. Options, paths and addresses are left out, and `-c ` begins a constraint. */
export function declaredFile(from: string, lines: readonly string[]): DeclaredFile {
  const bare = [...new Set(lines.map((line) => line.replace(/\s+--\w.*/, '')))]
  return {
    from,
    requirements: bare.filter((line) => /^\w[^@/]*$/.test(line)),
    constraints: bare.flatMap((line) => /^-c (\w[^@/]*)$/.exec(line)?.[1] ?? [])
  }
}
