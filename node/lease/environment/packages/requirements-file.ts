/**
 * Reads a local requirements file as pip does, following its `-r` and `-c` includes. Providers get a single text: the
 * file itself, followed by the included files.
 */
import { readFile, realpath, stat } from 'node:fs/promises'
import { basename, dirname, isAbsolute, relative, resolve } from 'node:path'
import { decodeText, TextFileError } from '../../../core/disk/text-file.ts'
import { LayerError, requirementsError } from '../errors.ts'
import { type LogicalLine, logicalLines, sectionHead } from './requirements.ts'
import { MAX_REQUIREMENTS_BYTES } from '../../../../protocol/provider/demands.ts'
import { checkGranted } from '../../../core/disk/granted.ts'

/** Other tools' files, each with the command that converts it to a requirements file. */
const OTHER_TOOLS: ReadonlyArray<readonly [file: RegExp, command: string]> = [
  [/^(pyproject\.toml|uv\.lock)$/, '`uv export --no-emit-project -o requirements.txt`, or `pip-compile`'],
  [/^poetry\.lock$/, '`poetry export -o requirements.txt`'],
  [/^Pipfile(\.lock)?$/, '`pipenv requirements > requirements.txt`'],
  [/^environment\.ya?ml$/, '`pip list --format=freeze > requirements.txt` in that environment']
]

/** The lock file names that PEP 751 allows. */
export const PYLOCK: RegExp = /^pylock(\.[^.]+)?\.toml$/

/** `-r FILE`, `--requirement=FILE`, `-c FILE` or `--constraint FILE`. */
const INCLUDE = /^(?:(-r|--requirement)|-c|--constraint)(?:\s*=\s*|\s+|(?<=^-[rc]))(\S.*)$/

/** A file that another one includes. */
interface Included {
  path: string
  /**
   * The path relative to the top-level file, for messages. An absolute path is reduced to its file name, because
   * providers see it.
   */
  name: string
  /** Whether its lines are constraints, which restrict a package's version without requiring it. */
  isConstraint: boolean
}

/**
 * Returns the text that is sent to providers. Each file appears once, even if it is included several times.
 * @param onInclude called for each included file
 * @throws LayerError requirements
 */
export async function readRequirementsFile(
  path: string,
  onInclude?: (path: string, includedFrom: string) => void
): Promise<string> {
  const queue: Included[] = [{ path: resolve(path), name: 'requirements', isConstraint: false }]
  const visited = new Set<string>()
  const texts: string[] = []
  // Files that are added to the queue during iteration are visited too.
  for (const file of queue) {
    const otherTool = OTHER_TOOLS.find(([name]) => name.test(basename(file.path)))
    if (otherTool !== undefined)
      throw requirementsError(`${file.path} is not a requirements file; create one with ${otherTool[1]}`)
    if (PYLOCK.test(basename(file.path)))
      throw requirementsError(
        `${file.path} is a lock, not a requirements file; pass it alone to \`swarm run --requirements\``
      )
    if (/^setup\.(py|cfg)$/.test(basename(file.path)))
      throw requirementsError(
        `${file.path} is not a requirements file; use \`--with .\` instead, or \`--with ./ITS_DIRECTORY\``
      )
    // Files can include each other, possibly through different paths.
    const id = `${file.isConstraint} ${await realpath(file.path).catch(() => file.path)}`
    if (visited.has(id)) continue
    visited.add(id)
    checkGranted(file.path)
    const text = await readText(file.path, path)
    const lines = logicalLines(text)
    const included = lines.flatMap((line) => includedBy(line, file, dirname(resolve(path))))
    for (const one of included) onInclude?.(one.path, file.path)
    queue.push(...included)
    const fileText = included.length === 0 && !file.isConstraint ? text : rewrite(text, lines, file.isConstraint)
    texts.push(texts.length === 0 ? fileText : `${sectionHead(file.name)}\n${fileText}`)
    const sizeBytes = texts.reduce((sum, each) => sum + Buffer.byteLength(each), 0)
    if (sizeBytes > MAX_REQUIREMENTS_BYTES) throw tooLarge(path, sizeBytes)
  }
  // The blank line terminates a last line that ends in a backslash.
  return texts.join('\n\n')
}

async function readText(file: string, topFile: string): Promise<string> {
  try {
    const { size } = await stat(file)
    // UTF-16 takes twice the bytes.
    if (size > 2 * MAX_REQUIREMENTS_BYTES) throw tooLarge(file, size)
    return decodeText(await readFile(file), file)
  } catch (cause) {
    if (cause instanceof LayerError) throw cause
    if (cause instanceof TextFileError) throw requirementsError(`${cause.message}; ${cause.hint}`, cause)
    const { code } = cause as NodeJS.ErrnoException
    const includedNote = file === resolve(topFile) ? '' : `, which ${topFile} or a file in it names,`
    throw requirementsError(`requirements file ${file}${includedNote} cannot be read (${code})`, cause)
  }
}

/** Returns the file that a line includes, if any. */
function includedBy({ line, text }: LogicalLine, from: Included, topDir: string): Included[] {
  const [, isRequirement, rawName] = INCLUDE.exec(text) ?? []
  if (rawName === undefined) return []
  const name = rawName.replace(/^(["'])(.*)\1$/, '$2')
  if (/^[a-z+]+:\/\//i.test(name))
    throw requirementsError(
      `${from.name}, line ${line}: '${text}': URLs are not supported; download the file and use its path`
    )
  const path = resolve(dirname(from.path), name)
  return [
    {
      path,
      name: isAbsolute(name) ? basename(path) : relative(topDir, path),
      isConstraint: isRequirement === undefined
    }
  ]
}

/** Blanks out include lines, so that other lines keep their numbers, and prefixes constraints with `-c`. */
function rewrite(text: string, lines: readonly LogicalLine[], isConstraint: boolean): string {
  const rows = text.split(/\r?\n/)
  for (const { line, lastLine, text: content } of lines) {
    if (INCLUDE.test(content)) for (let at = line; at <= lastLine; at++) rows[at - 1] = '#'
    else if (isConstraint) rows[line - 1] = `-c ${rows[line - 1]?.trimStart()}`
  }
  return rows.join('\n')
}

function tooLarge(path: string, sizeBytes: number): LayerError {
  return requirementsError(
    `requirements file ${path} has ${sizeBytes} bytes; at most ${MAX_REQUIREMENTS_BYTES} are allowed`
  )
}
