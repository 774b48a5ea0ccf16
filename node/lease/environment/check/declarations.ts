/** What a project declares, as its files say it. It reaches providers in a variable, so only the job's members see it. */
import * as z from 'zod'

/** Older providers pass the variable on to the program, also inside another one, and Linux allows 128 KiB for each. */
const MAX_BYTES = 64_000

const Texts = z.array(z.string())

const DeclaredFile = z.object({
  /** Its name, or `--with`. */
  from: z.string(),
  /** Such as `torch[opt-einsum]>=2 ; python_version < "3.13"`, without hashes and addresses. */
  requirements: Texts,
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

export function encodeDeclarations(declarations: Declarations): string {
  const text = JSON.stringify(declarations)
  if (Buffer.byteLength(text) <= MAX_BYTES) return text
  return JSON.stringify({ known: [unchecked('the packages', 'the project declares too many')] })
}

/** What cannot be checked counts as a difference. */
export function unchecked(what: string, why: string): string {
  return `${what} could not be checked: ${why}`
}
