/**
 * Reads which recipes `make` runs, without running it: even `make -n` executes commands. It leaves out what it cannot
 * tell: conditional parts, included files, functions, and the rules of files that may be up to date.
 */
import { existsSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { parseArgs } from 'node:util'
import { MAX_CODE_BYTES, readCode } from './listing.ts'

export interface MakeRun {
  /** Where the recipes run. */
  dir: string
  makefile: string
  /** The recipes of the goals and their prerequisites, as a shell script. */
  recipes: string
}

interface Rule {
  prerequisites: string[]
  recipe: string[]
}

const NAMES = ['GNUmakefile', 'makefile', 'Makefile']
const OPTIONS = { directory: { type: 'string', short: 'C' }, file: { type: 'string', short: 'f' } } as const
const BLOCK_STARTS = ['ifeq', 'ifneq', 'ifdef', 'ifndef', 'define']
const ASSIGNMENT = /^(?:export +|override +)?([\w.-]+)\s*(:*|[?+!])=\s*(.*)/
const RULE = /^([^:=]+)::?([^=;]*)(?:;(.*))?$/
const REFERENCE = /\$(?:[({]([\w.-]+)[)}]|([$@<^]))/g
/** Variables can refer to each other in a circle, or double in size at each step. */
const MAX_EXPANSIONS = 10_000

/** @param args the words after `make` */
export function readMake(args: string[], workingDir: string): MakeRun {
  const { values, positionals } = parseArgs({ args, options: OPTIONS, strict: false })
  const dir = resolve(workingDir, String(values.directory ?? ''))
  const names = values.file === undefined ? NAMES : [String(values.file)]
  const makefile = names.map((name) => readCode(resolve(dir, name))).find(Boolean) ?? ''
  // A number is the value of `-j`.
  const goals = positionals.filter((word) => !ASSIGNMENT.test(word) && Number.isNaN(Number(word)))
  return { dir, makefile, recipes: new Makefile(makefile, positionals).recipes(goals, dir) }
}

class Makefile {
  readonly #rules = new Map<string, Rule>()
  readonly #variables = new Map([['MAKE', 'make']])
  #expansionsLeft = MAX_EXPANSIONS

  constructor(text: string, args: readonly string[]) {
    let depth = 0
    let current: Rule[] = []
    for (const line of text.replaceAll('\r', '').replaceAll('\\\n', ' ').split('\n')) {
      if (line.startsWith('\t')) {
        if (depth === 0) for (const rule of current) rule.recipe.push(line)
        continue
      }
      const statement = line.split('#', 1)[0]?.trim() ?? ''
      const [keyword = ''] = statement.split(/[\s(]/, 1)
      if (BLOCK_STARTS.includes(keyword)) depth++
      else if (keyword === 'endif' || keyword === 'endef') depth--
      else if (ASSIGNMENT.test(statement)) this.#assign(statement, depth === 0, args)
      else if (statement.includes(':')) current = depth === 0 ? this.#addRules(statement) : []
    }
    for (const word of args) this.#assign(word, true)
  }

  recipes(goals: readonly string[], dir: string): string {
    const first = [...this.#rules.keys()].find((target) => !target.startsWith('.') && !target.includes('%'))
    const targets = new Set(goals.length > 0 ? goals : [this.#variables.get('.DEFAULT_GOAL') ?? first ?? ''])
    const phony = this.#rules.get('.PHONY')?.prerequisites ?? []
    const lines: string[] = []
    // The set grows during the loop.
    for (const target of targets) {
      if (!phony.includes(target) && existsSync(join(dir, target))) continue
      const { prerequisites = [], recipe = [] } = this.#rules.get(target) ?? {}
      for (const each of prerequisites) targets.add(each)
      this.#variables.set('@', target).set('<', prerequisites[0] ?? '')
      this.#variables.set('^', prerequisites.join(' '))
      lines.push(...recipe.map((line) => this.#expand(line).replace(/^[\s@+-]+/, '')))
    }
    return lines.join('\n')
  }

  /** @param args the command line, whose assignments take precedence */
  #assign(statement: string, isCertain: boolean, args: readonly string[] = []): void {
    const [, name, operator, value = ''] = ASSIGNMENT.exec(statement) ?? []
    if (name === undefined || (operator === '?' && this.#variables.has(name))) return
    const given = args.find((word) => word.startsWith(`${name}=`))
    if (given !== undefined) this.#assign(given, true)
    else if (!isCertain || operator === '!') this.#variables.delete(name)
    else if (operator === '+') this.#variables.set(name, `${this.#variables.get(name) ?? ''} ${value}`)
    else this.#variables.set(name, operator?.startsWith(':') === true ? this.#expand(value) : value)
  }

  #addRules(statement: string): Rule[] {
    const [, targets = '', prerequisites = '', recipe] = RULE.exec(statement) ?? []
    const namesIn = (text: string): string[] => this.#expand(text).match(/[^\s|]+/g) ?? []
    return namesIn(targets).map((target) => {
      const rule = this.#rules.get(target) ?? { prerequisites: [], recipe: [] }
      rule.prerequisites.push(...namesIn(prerequisites))
      if (recipe !== undefined) rule.recipe.push(recipe)
      this.#rules.set(target, rule)
      return rule
    })
  }

  /** Unknown variables stay as they are. */
  #expand(text: string, outer: readonly string[] = []): string {
    const expanded = text.replaceAll(REFERENCE, (reference, long?: string, short?: string) => {
      const name = long ?? short ?? ''
      const value = this.#variables.get(name)
      if (name === '$') return '$'
      if (value === undefined || outer.includes(name) || this.#expansionsLeft-- <= 0) return reference
      return this.#expand(value, [...outer, name])
    })
    return expanded.slice(0, MAX_CODE_BYTES)
  }
}
