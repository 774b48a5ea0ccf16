/**
 * Reads a requirements file of this machine, as pip does, with the files that it names by `-r` and `-c`. Providers get one
 * text: the file itself, and after it the lines of the others.
 */
import { readFile, realpath, stat } from 'node:fs/promises'
import { basename, dirname, isAbsolute, relative, resolve } from 'node:path'
import { decodeText, TextFileError } from '../../../core/disk/text-file.ts'
import { LayerError, refusal } from '../errors.ts'
import { type LogicalLine, logicalLines, sectionHead } from './requirements.ts'
import { MAX_REQUIREMENTS_BYTES } from '../../../../protocol/provider/demands.ts'
import { checkGranted } from '../../../core/disk/granted.ts'

/** Files of other tools, and the command that makes a requirements file of each. */
const OTHER_TOOLS: ReadonlyArray<readonly [file: RegExp, command: string]> = [
  [/^(pyproject\.toml|uv\.lock)$/, '`uv export --no-emit-project -o requirements.txt`, or `pip-compile`'],
  [/^poetry\.lock$/, '`poetry export -o requirements.txt`'],
  [/^Pipfile(\.lock)?$/, '`pipenv requirements > requirements.txt`'],
  [/^environment\.ya?ml$/, '`pip list --format=freeze > requirements.txt` in that environment']
]

/** The names that PEP 751 allows for a lock. */
export const PYLOCK: RegExp = /^pylock(\.[^.]+)?\.toml$/

/** `-r FILE`, `--requirement=FILE`, `-c FILE` or `--constraint FILE`. */
const INCLUDE = /^(?:(-r|--requirement)|-c|--constraint)(?:\s*=\s*|\s+|(?<=^-[rc]))(\S.*)$/

/** A file that another one names. */
interface Included {
  path: string
  /** The path from the first file on, for messages. Of an absolute path only the last part, because providers read it. */
  name: string
  /** Whether its lines only say which version a package has if anything needs it. */
  isConstraint: boolean
}

/**
 * The text that providers get. Each file is in it once, however often it is named.
 * @param onInclude is told each file that another one names
 * @throws LayerError requirements
 */
export async function readRequirementsFile(
  path: string,
  onInclude?: (path: string, namedIn: string) => void
): Promise<string> {
  const queue: Included[] = [{ path: resolve(path), name: 'requirements', isConstraint: false }]
  const known = new Set<string>()
  const texts: string[] = []
  // The queue grows while it is worked off.
  for (const file of queue) {
    const other = OTHER_TOOLS.find(([name]) => name.test(basename(file.path)))
    if (other !== undefined) throw refusal(`${file.path} is not a requirements file; create one with ${other[1]}`)
    if (PYLOCK.test(basename(file.path)))
      throw refusal(`${file.path} is a lock, not a requirements file; pass it alone to \`swarm run --requirements\``)
    if (/^setup\.(py|cfg)$/.test(basename(file.path)))
      throw refusal(`${file.path} is not a requirements file; use \`--with .\` instead, or \`--with ./ITS_DIRECTORY\``)
    // Two files can name each other, also by other paths.
    const id = `${file.isConstraint} ${await realpath(file.path).catch(() => file.path)}`
    if (known.has(id)) continue
    known.add(id)
    checkGranted(file.path)
    const text = await readText(file.path, path)
    const lines = logicalLines(text)
    const included = lines.flatMap((line) => includedBy(line, file, dirname(resolve(path))))
    for (const one of included) onInclude?.(one.path, file.path)
    queue.push(...included)
    const own = included.length === 0 && !file.isConstraint ? text : rewrite(text, lines, file.isConstraint)
    texts.push(texts.length === 0 ? own : `${sectionHead(file.name)}\n${own}`)
    const sizeBytes = texts.reduce((sum, each) => sum + Buffer.byteLength(each), 0)
    if (sizeBytes > MAX_REQUIREMENTS_BYTES) throw tooLarge(path, sizeBytes)
  }
  // The empty line ends a last line that a backslash continues.
  return texts.join('\n\n')
}

async function readText(file: string, first: string): Promise<string> {
  try {
    const { size } = await stat(file)
    // UTF-16 takes twice the bytes.
    if (size > 2 * MAX_REQUIREMENTS_BYTES) throw tooLarge(file, size)
    return decodeText(await readFile(file), file)
  } catch (cause) {
    if (cause instanceof LayerError) throw cause
    if (cause instanceof TextFileError) throw refusal(`${cause.message}: ${cause.hint}`, cause)
    const { code } = cause as NodeJS.ErrnoException
    const by = file === resolve(first) ? '' : `, which ${first} or a file in it names,`
    throw refusal(`requirements file ${file}${by} cannot be read (${code})`, cause)
  }
}

/** The file that a line names, if it names one. */
function includedBy({ line, text }: LogicalLine, from: Included, top: string): Included[] {
  const [, isRequirement, typed] = INCLUDE.exec(text) ?? []
  if (typed === undefined) return []
  const name = typed.replace(/^(["'])(.*)\1$/, '$2')
  if (/^[a-z+]+:\/\//i.test(name))
    throw refusal(`${from.name}, line ${line}: '${text}': URLs are not supported; download the file and use its path`)
  const path = resolve(dirname(from.path), name)
  return [
    { path, name: isAbsolute(name) ? basename(path) : relative(top, path), isConstraint: isRequirement === undefined }
  ]
}

/** Empties lines that name files, so that the others keep their numbers, and marks constraints. */
function rewrite(text: string, lines: readonly LogicalLine[], isConstraint: boolean): string {
  const rows = text.split(/\r?\n/)
  for (const { line, lastLine, text: content } of lines) {
    if (INCLUDE.test(content)) for (let at = line; at <= lastLine; at++) rows[at - 1] = '#'
    else if (isConstraint) rows[line - 1] = `-c ${rows[line - 1]?.trimStart()}`
  }
  return rows.join('\n')
}

function tooLarge(path: string, sizeBytes: number): LayerError {
  return refusal(`requirements file ${path} has ${sizeBytes} bytes; at most ${MAX_REQUIREMENTS_BYTES} are allowed`)
}
