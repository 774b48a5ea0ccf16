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
  /** What `%` stands for, if it comes from a pattern rule. */
  stem?: string
}

const NAMES = ['GNUmakefile', 'makefile', 'Makefile']
const OPTIONS = { directory: { type: 'string', short: 'C' }, file: { type: 'string', short: 'f' } } as const
const BLOCK_STARTS = ['ifeq', 'ifneq', 'ifdef', 'ifndef', 'define']
const ASSIGNMENT = /^(?:export +|override +)?([\w.-]+)\s*(:*|[?+!])=\s*(.*)/
const RULE = /^([^:=]+)::?([^=;]*)(?:;(.*))?$/
const TARGET_ASSIGNMENT = /^([^:=]+):\s*([^;]*=.*)/
const REFERENCE = /\$(?:[({]([\w.-]+)[)}]|([$@<^*]))/g
/** As in `-j4`, `-j 4` and `-j $(nproc)`. */
const JOBS_OPTION = /^(-j|--jobs)/
const JOBS_COUNT = /^[\d$`]/
/** Pattern rules can ask for ever longer names. */
const MAX_TARGETS = 1000
/** Variables can refer to each other in a circle, or double in size at each step. */
const MAX_EXPANSIONS = 10_000

/** @param words those after `make` */
export function readMake(words: readonly string[], workingDir: string): MakeRun {
  const args = words.filter(
    (word, at) => !JOBS_OPTION.test(word) && !(JOBS_OPTION.test(words[at - 1] ?? '') && JOBS_COUNT.test(word))
  )
  const { values, positionals } = parseArgs({ args, options: OPTIONS, strict: false })
  const dir = resolve(workingDir, String(values.directory ?? ''))
  const names = values.file === undefined ? NAMES : [String(values.file)]
  const makefile = names.map((name) => readCode(resolve(dir, name))).find(Boolean) ?? ''
  const goals = positionals.filter((word) => !ASSIGNMENT.test(word))
  return { dir, makefile, recipes: new Makefile(makefile, positionals).recipes(goals, dir) }
}

class Makefile {
  readonly #rules = new Map<string, Rule>()
  /** As in `train: EPOCHS = 3`. */
  readonly #targetAssignments: Array<[target: string, statement: string]> = []
  readonly #args: readonly string[]
  #variables = new Map([['MAKE', 'make']])
  #expansionsLeft = MAX_EXPANSIONS

  /** @param args the command line, whose assignments take precedence */
  constructor(text: string, args: readonly string[]) {
    this.#args = args
    for (const word of args) this.#assign(word)
    let depth = 0
    let current: Rule[] | undefined
    for (const line of text.replaceAll('\r', '').replaceAll('\\\n', ' ').split('\n')) {
      if (line.startsWith('\t') && current !== undefined) {
        if (depth === 0) for (const rule of current) rule.recipe.push(line)
        continue
      }
      const statement = line.split('#', 1)[0]?.trim() ?? ''
      const [keyword = ''] = statement.split(/[\s(]/, 1)
      if (BLOCK_STARTS.includes(keyword)) depth++
      else if (keyword === 'endif' || keyword === 'endef') depth--
      else if (ASSIGNMENT.test(statement)) {
        this.#assign(statement, depth === 0)
        current = undefined
      } else if (statement.includes(':')) current = depth === 0 ? this.#addRules(statement) : []
    }
  }

  recipes(goals: readonly string[], dir: string): string {
    // As in make, a name that begins with a dot is no default goal, unless it has a slash.
    const first = [...this.#rules.keys()].find((target) => !/^\.[^/]*$|%/.test(target))
    const phony = this.#rules.get('.PHONY')?.prerequisites ?? []
    const lines: string[] = []
    const wasMade = new Map<string, boolean>()
    const make = (target: string): boolean => {
      if (wasMade.has(target) || wasMade.size > MAX_TARGETS) return wasMade.get(target) === true
      wasMade.set(target, false)
      const rule = this.#ruleOf(target)
      if (rule === undefined) return false
      // Prerequisites inherit a target's variables.
      const outer = this.#variables
      this.#variables = new Map(outer)
      for (const [name, statement] of this.#targetAssignments) if (name === target) this.#assign(statement)
      const { prerequisites, recipe, stem = '' } = rule
      const isMade = prerequisites.map(make).includes(true) || phony.includes(target) || !existsSync(join(dir, target))
      this.#variables.set('@', target).set('<', prerequisites[0] ?? '')
      this.#variables.set('^', prerequisites.join(' ')).set('*', stem)
      if (isMade) lines.push(...recipe.map((line) => this.#expand(line).replace(/^[\s@+-]+/, '')))
      this.#variables = outer
      wasMade.set(target, isMade)
      return isMade
    }
    for (const goal of goals.length > 0 ? goals : [this.#variables.get('.DEFAULT_GOAL') ?? first ?? '']) make(goal)
    return lines.join('\n')
  }

  /** The target's own rule, or else the only pattern rule that matches it, such as `train-%`. */
  #ruleOf(target: string): Rule | undefined {
    const matches = [...this.#rules].flatMap(([pattern, { prerequisites, recipe }]) => {
      const [prefix = '', suffix] = pattern.split('%')
      if (suffix === undefined || pattern === '%' || !target.startsWith(prefix) || !target.endsWith(suffix)) return []
      const stem = target.slice(prefix.length, target.length - suffix.length)
      return { prerequisites: prerequisites.map((name) => name.replace('%', () => stem)), recipe, stem }
    })
    return this.#rules.get(target) ?? (matches.length === 1 ? matches[0] : undefined)
  }

  #assign(statement: string, isCertain = true): void {
    const [, name, operator, value = ''] = ASSIGNMENT.exec(statement) ?? []
    if (name === undefined) return
    const isFixed = operator === '?' || this.#args.some((word) => word.startsWith(`${name}=`))
    if (isFixed && this.#variables.has(name)) return
    // A value that is unknown refers to itself, so that a later `?=` leaves it alone.
    if (!isCertain || operator === '!') this.#variables.set(name, `$(${name})`)
    else if (operator === '+') this.#variables.set(name, `${this.#variables.get(name) ?? ''} ${value}`)
    else this.#variables.set(name, operator?.startsWith(':') === true ? this.#expand(value) : value)
  }

  #addRules(statement: string): Rule[] {
    const [, targets = '', prerequisites = '', recipe] = RULE.exec(statement) ?? []
    const namesIn = (text: string): string[] => this.#expand(text).match(/[^\s|]+/g) ?? []
    const [, owners = '', assignment = ''] = TARGET_ASSIGNMENT.exec(statement) ?? []
    for (const owner of namesIn(owners)) this.#targetAssignments.push([owner, assignment])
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
