/** Reads the words with which a command and the code that it runs may name a file. */
import { existsSync } from 'node:fs'
import { homedir } from 'node:os'
import { basename, dirname, join, matchesGlob, relative, resolve } from 'node:path'
import { CODE_FOLDER } from '../../../core/installation.ts'
import { inlineArguments, readCommand } from '../../../files/project/command.ts'
import { listCode, readCode } from '../../../files/project/listing.ts'
import { programNeeds } from '../../../lease/environment/project/program/imports.ts'
import { isWithin } from '../../../machine/privileged/host/within.ts'
import type { ShellProject } from './missing.ts'
import { projectCodeFiles } from './variables.ts'

const PROGRAM_FILE = /\.(pyx?|ipynb|r|jl|[cm]?[jt]s)$/i
const CONFIG_FILE = /(?<!pyproject)\.(ya?ml|toml|gin|jsonnet|json|cfg|ini)$/i
const MAX_CONFIG_BYTES = 64 << 10
const MAX_CONFIG_FILES = 200
const COMMENTS = /^[ \t]*#.*|("""|''')[^]*?\1/gm
/** The first group matches if it is a key, as in `batch["data"]`, and the last as in `{"data": 1}`. */
const STRING = /([\w\])]\[|\.get\()?(?:"([^"\n]*)"|'([^'\n]*)')(:)?/g
const WORD = /[^\s;&|()"'`=<>[\],]+/g
/** As in `f"{epoch}.pt"`, `$NAME.csv` and `"%d.png"`. */
const PLACEHOLDER = /\$?\{[^}]*\}|\$\w+|%\d*[sd]/g
/** A pattern with fewer fixed characters matches too much. */
const MIN_FIXED_CHARS = 3

export interface Mention {
  /** With `*` for each part that is computed, and with the home directory in place of `~`. */
  word: string
  /** The directory of the file that has it. */
  folder: string
  isArgument: boolean
}

export class Mentions {
  readonly all: Mention[] = []
  /** The command and its code, without comments. */
  text = ''
  readonly #project: ShellProject
  readonly #paths = new Set<string>()
  readonly #names = new Set<string>()
  readonly #patterns = new Set<string>()

  private constructor(project: ShellProject) {
    this.#project = project
  }

  static async of(project: ShellProject): Promise<Mentions> {
    const { dir, root, command, fields, env } = project
    const mentions = new Mentions(project)
    const reading = readCommand(command, dir, root)
    const scripts = reading.scripts.slice(1)
    const inline = [command, ...reading.commands.map(({ words }) => words)].flatMap(inlineArguments)
    for (const word of command.slice(1))
      if (!inline.some(({ value }) => value === word)) mentions.#add(word.split(/[=,]/), word, dir, true)
    for (const { isPython, value } of inline) if (isPython) mentions.#addProgram(value, dir)
    for (const { text, path } of scripts) mentions.#addWords(text, path === undefined ? dir : dirname(path))
    mentions.#addWords([fields.setup ?? []].flat().join('\n'), dir)

    // Without a list of files, the scanner follows only imports, and not all that `subprocess` could start.
    const started = [...reading.programs].map((path) => relative(dir, path))
    const needs = await programNeeds(dir, [...command, ...started], async () => [], env['PYTHONPATH'], root)
    const reached = [...(needs.withIndirect ?? needs).files].filter((path) => existsSync(path))
    // A tool such as pytest or dvc may run any of the code.
    const isUnseen =
      (needs.importsByName || (needs.startsUnseen && !reached.some((path) => PROGRAM_FILE.test(path)))) &&
      !isWithin(dir, CODE_FOLDER)
    const files = [...new Set([...reached, ...(isUnseen ? await projectCodeFiles(project) : [])])]
    const programs = files.filter((path) => PROGRAM_FILE.test(path) && isWithin(path, root))
    // An imported module may be ignored too.
    for (const path of reached) if (PROGRAM_FILE.test(path)) mentions.#paths.add(path)
    for (const path of programs) mentions.#addProgram(readCode(path), dirname(path))
    // The upload reports a directory that cannot be listed.
    const others = programs.length === 0 ? [] : (await listCode(dir).catch(() => [])).map((path) => join(dir, path))
    const configs = [...new Set([...files, ...others])].filter(
      (path) => CONFIG_FILE.test(path) && !project.without?.includes(path) && (isUnseen || mentions.has(path))
    )
    for (const path of configs.slice(0, MAX_CONFIG_FILES))
      mentions.#addWords(readCode(path, MAX_CONFIG_BYTES).replaceAll(/"[^"\n]*":/g, ''), dirname(path))
    return mentions
  }

  /** Whether a word names a path of the project, something in it, or a directory around it. */
  has(path: string): boolean {
    const name = basename(path)
    if (this.#names.has(name) || [...this.#patterns].some((pattern) => matchesGlob(name, pattern))) return true
    for (let folder = path; !isWithin(this.#project.dir, folder); folder = dirname(folder))
      if (this.#paths.has(folder)) return true
    return false
  }

  #addProgram(source: string, folder: string): void {
    const code = source.replaceAll(COMMENTS, '')
    const strings = [...code.matchAll(STRING)].flatMap(([, index, double, single, colon]) =>
      (index ?? colon) === undefined ? (double ?? single ?? []) : []
    )
    // A string with spaces may be a command for a shell.
    const inner = strings.flatMap((text) => text.match(WORD) ?? []).filter((word) => word.includes('/'))
    this.#add([...strings, ...inner], code, folder)
  }

  #addWords(source: string, folder: string): void {
    const text = source.replaceAll(COMMENTS, '')
    this.#add(text.match(WORD) ?? [], text, folder)
  }

  #add(words: readonly string[], text: string, folder: string, isArgument = false): void {
    const { dir, root, env } = this.#project
    this.text += `${text}\n`
    for (const written of new Set(words)) {
      if (written === '' || written.includes('://') || written.includes('\0')) continue
      const word = written
        .replace(/^(~|\$HOME|\$\{HOME\})(?=\/)/, () => env['HOME'] ?? homedir())
        .replaceAll(PLACEHOLDER, '*')
      this.all.push({ word, folder, isArgument })
      const inner = isWithin(word, root) ? word.slice(root.length) : word.replace(/^\/work\//, '')
      // An absolute path elsewhere only shares its names with the project's files, unlike `base + "/data.csv"`.
      if (inner === word && word.startsWith('/') && existsSync(dirname(word)) && dirname(word) !== '/') continue
      for (const name of inner.split('/'))
        if (!name.includes('*')) this.#names.add(name)
        else if (/^[\w.*-]+$/.test(name) && name.replaceAll('*', '').length >= MIN_FIXED_CHARS) this.#patterns.add(name)
      // A separator, as in `name.split('.')`, names no directory.
      if (/^[./]*$/.test(word)) continue
      for (const start of [dir, folder]) this.#paths.add(resolve(start, word.replace(/(\/\*+)+$/, '')))
    }
  }
}
