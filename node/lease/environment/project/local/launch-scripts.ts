/** Finds the environments that a command, its shell scripts and its Makefile name, as in `source .venv/bin/activate`. */
import { existsSync } from 'node:fs'
import { basename, extname, isAbsolute, join, normalize, relative, resolve } from 'node:path'
import { homeFolder } from '../../../../core/disk/user-folders.ts'
import { pathWordsOf, readCommand, type Script } from '../../../../files/project/command.ts'
import { readCode } from '../../../../files/project/listing.ts'
import type { EnvironmentAliases } from '../../aliases.ts'

const CREATES_VENV = /-m\s*venv\b|\bvirtualenv\s|\b(uv|poetry|pdm)\s+(venv|sync|run|install)\b/
const TESTS_FOR_VENV = /(\[|\btest) +(! +)?-[defx] +\S*env/i

export class LaunchScripts {
  /** The user's variables, with the virtualenv that the scripts use as the active one. */
  readonly env: NodeJS.ProcessEnv
  readonly #texts: string[]
  readonly #makefile: string
  /** That virtualenv's path, as the scripts write it. */
  readonly #venv: string | undefined

  /** @param root the directory that becomes `/work` */
  constructor(dir: string, command: readonly string[], env: NodeJS.ProcessEnv, root = dir) {
    const line = command.join(' ').replaceAll(/(?<!\S)\/work(?=\/)/g, relative(dir, root) || '.')
    const { scripts, makefiles } = readCommand([line], dir, root)
    // The Makefile of `make -C` or `make -f` may rely on the virtualenv of the project's own.
    const namesMake = scripts.some(({ text }) => pathWordsOf(text).includes('make'))
    const allMakefiles = new Set(namesMake ? [readCode(join(dir, 'Makefile')), ...makefiles] : makefiles)
    this.#makefile = [...allMakefiles].join('\n').replaceAll(/^[ \t]*#.*/gm, '')
    // `make` may run the scripts of other targets too.
    const named = [...scripts, ...readCommand([this.#makefile], dir, root).scripts.slice(1)]
    const allText = [this.#makefile, ...named.map(({ text }) => text)].join('\n')
    // A word such as `bin/setup` may be only advice in a message.
    const isScript = ({ path, isRecipe }: Script): boolean =>
      path === undefined ? !isRecipe : extname(path) !== '' || allText.includes(`./${relative(dir, path)}`)
    this.#texts = named.filter(isScript).map(({ text }) => text)
    const locate = (path: string): string => resolve(dir, path.replace(/^~/, homeFolder(env)))
    const venvsIn = (text: string): string[] => {
      // The path may be in a variable, as in `$(VENV)/bin/python`.
      const hasVariable = /\$[({]?\w+[)}"]*\/bin\//.test(text)
      const paths = pathWordsOf(text).flatMap(
        (word) => /^(.+)\/bin\/[^/]+$/.exec(word)?.[1] ?? (hasVariable ? word : [])
      )
      const venvs = [...new Set(paths)].filter((path) => existsSync(join(locate(path), 'pyvenv.cfg')))
      // A job has one environment, which cannot stand for two.
      return new Set(venvs.map(locate)).size === 1 && !CREATES_VENV.test(this.#texts.join('\n')) ? venvs : []
    }
    const active = env['VIRTUAL_ENV'] || (env['CONDA_DEFAULT_ENV'] !== 'base' && env['CONDA_PREFIX'])
    // A branch or a Makefile's target may never run, so it does not override the active environment.
    const certain = certainWordsOf(this.#texts)
    const isMeant = (path: string): boolean =>
      (!active && /^\.?v?env$/.test(basename(path))) ||
      locate(path) === active ||
      certain.some((word) => word.startsWith(path))
    // If that leaves it open, the recipes of the goals and the other scripts decide.
    const others = scripts.filter((script) => !isScript(script)).map(({ text }) => text)
    const isUsedByOthers = (path: string): boolean =>
      !CREATES_VENV.test(allText) &&
      (!active || locate(path) === active) &&
      certainWordsOf(others).some((word) => word.startsWith(path))
    this.#venv =
      venvsIn(this.#text).find(isMeant) ?? venvsIn([...this.#texts, ...others].join('\n')).find(isUsedByOthers)
    this.env = this.#venv === undefined ? env : { ...env, VIRTUAL_ENV: locate(this.#venv) }
  }

  /** @param isAllLocal whether the job gets the whole local environment */
  aliases(isAllLocal: boolean): EnvironmentAliases | undefined {
    if (this.#venv !== undefined) {
      const isMade = CREATES_VENV.test(this.#makefile)
      // The job lacks make's stamp file, so the rule runs, and `venv` refuses a symlink.
      if (isMade && /\btouch\s/.test(this.#makefile)) return undefined
      // Scripts that find a virtualenv skip their own installation.
      const isLinked = !isAbsolute(this.#venv) && (isAllLocal || !(isMade || TESTS_FOR_VENV.test(this.#text)))
      return isLinked ? { path: normalize(this.#venv) } : undefined
    }
    const names = new Set(this.#text.match(/(?<=\b(?:conda|mamba) (?:activate|run -n) +["']?)[\w.-]+/g))
    const conda = basename(this.env['CONDA_DEFAULT_ENV'] ?? '')
    if (!isAllLocal || this.env['VIRTUAL_ENV'] || names.size !== 1 || !names.has(conda)) return undefined
    const [path] = pathWordsOf(this.#text).flatMap(
      (word) => /^(~\/.+)\/etc\/profile\.d\/conda\.sh$/.exec(word)?.[1] ?? []
    )
    return { conda, path }
  }

  /** Whether a tool such as `uv run` chooses the environment. */
  get hasRunner(): boolean {
    return /\b(uv|poetry|pdm|pipenv|pixi|rye|hatch) run\b|^(conda|mamba|micromamba) run\b/.test(this.#text)
  }

  get #text(): string {
    return [...this.#texts, this.#makefile].join('\n')
  }
}

/** The words outside branches. */
function certainWordsOf(texts: readonly string[]): string[] {
  return pathWordsOf(texts.join('\n').replaceAll(/^([ \t[]|(if|elif|else|test) ).*|\|\|.*/gm, ''))
}
