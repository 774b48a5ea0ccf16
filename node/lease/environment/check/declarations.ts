/**
 * A project's requirements, exactly as its files declare them. They reach providers in an environment variable, so only
 * the job's members see them.
 */
import * as z from 'zod'
import { tryParseJson } from '../../../core/text/json.ts'
import { CUDA_LIBRARY, requirementName, TORCH } from '../project/declared.ts'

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
  unnamed: Texts.optional(),
  /** Set if the file is not the project's declaration, so that its differences are only reported. */
  isAdvisory: z.boolean().optional()
})
export type DeclaredFile = z.infer<typeof DeclaredFile>

const LocalState = z.object({
  /** The minor version. */
  python: z.string(),
  /** Only the packages that depart from the declaration. An empty version means that one is not installed. */
  versions: z.record(z.string(), z.string()),
  hasProject: z.boolean(),
  isConda: z.boolean()
})

export const Declarations = z.object({
  files: z.array(DeclaredFile).optional(),
  python: z.array(z.object({ from: z.string(), range: z.string(), isAdvisory: z.boolean().optional() })).optional(),
  /** Set if only building the project reveals its dependencies, as with `setup.py`. */
  computed: z.object({ from: z.string(), extras: Texts }).optional(),
  /** The packages (and `python`) whose declared requirements the user has overridden. */
  overridden: Texts.optional(),
  /** Known differences that inspecting the installed packages would not reveal, such as an unread lock file. */
  known: Texts.optional(),
  /** These are reported too, but are not known to be differences, and so stop no job. */
  notes: Texts.optional(),
  /** The environment in which the user runs the program. What the job has in common with it is no difference. */
  local: LocalState.optional()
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
  return JSON.stringify({ notes: [unchecked('the packages', 'the project declares too many')] })
}

export function unchecked(subject: string, reason: string): string {
  return `${subject} could not be checked: ${reason}`
}

/**
 * Another build of the same torch is no difference, so its build tag and the CUDA libraries that it brings are dropped.
 * @param lines the lines of a requirements file. Options, paths and URLs are dropped, and `-c ` starts a constraint.
 */
export function declaredFile(from: string, lines: readonly string[]): DeclaredFile {
  const withAnyBuild = lines.flatMap((line) => {
    const name = requirementName(line.replace(/^-c /, ''))
    return CUDA_LIBRARY.test(name) ? [] : TORCH.test(name) ? line.replace(/\+[\w.]+/, '') : line
  })
  const strippedLines = [...new Set(withAnyBuild.map((line) => line.replace(/\s+--\w.*/, '')))]
  return {
    from,
    requirements: strippedLines.filter((line) => /^\w[^@/]*$/.test(line)),
    constraints: strippedLines.flatMap((line) => /^-c (\w[^@/]*)$/.exec(line)?.[1] ?? [])
  }
}
