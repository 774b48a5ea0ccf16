/** Derives the shell completions for each subcommand from the command definitions. */
import type { Command, Option } from 'commander'
import { ALL_FIELDS } from '../../../jobs/fields/parts.ts'
import { singleQuoted } from '../../../machine/privileged/host/shell-quote.ts'
import { flagLabel } from '../../submit/job/needs.ts'

/** A completion candidate and its description. */
export interface Suggestion {
  name: string
  summary: string
}

/** A command's flag. `value` is the kind of value that it takes, or empty if it takes none. */
export interface Flag {
  names: string[]
  summary: string
  value: '' | 'any' | 'job'
}

/** The completions for one command, such as `swarm job stop`. */
export interface CompletionSpec {
  /** The command's full path with every alias, such as `swarm job list` and `swarm job ls`. */
  paths: string[]
  commands: Suggestion[]
  flags: Flag[]
  /**
   * Which jobs to suggest as arguments, if any. The value `'place'` means that arguments are local files or `JOB:PATH`.
   */
  jobs: '' | 'all' | 'active' | 'place'
}

/** Flags that take one of a fixed set of values, with those values. They mean the same in every command. */
export const FLAG_CHOICES: ReadonlyArray<readonly [flag: string, words: string]> = ALL_FIELDS.flatMap(
  ([name, { kind }]) => (kind.written.type === 'words' ? [[flagLabel(name), kind.written.words.join(' ')]] : [])
)

/** Commands that apply only to active jobs. */
const ACTIVE_JOB_COMMANDS: ReadonlySet<string> = new Set([
  'stop',
  'cancel',
  'exec',
  'ssh',
  'dashboard',
  'forward',
  'notebook'
])

/** Returns the completions for a command, followed by those of all its subcommands. */
export function completionSpecsOf(command: Command, paths: readonly string[] = [command.name()]): CompletionSpec[] {
  const takesJobs = command.registeredArguments.some((argument) => argument.name() === 'job')
  const takesJobPaths = command.registeredArguments.some(({ description }) => description.includes('JOB:PATH'))
  const spec: CompletionSpec = {
    paths: [...paths],
    commands: command.commands.map((sub) => ({ name: sub.name(), summary: sub.summary() })),
    flags: [
      ...command.options.filter(({ hidden }) => !hidden),
      command.createOption('-h, --help', 'show this help')
    ].map(flagOf),
    jobs: takesJobPaths ? 'place' : !takesJobs ? '' : ACTIVE_JOB_COMMANDS.has(command.name()) ? 'active' : 'all'
  }
  const sub = command.commands.flatMap((each) =>
    completionSpecsOf(
      each,
      paths.flatMap((path) => [each.name(), ...each.aliases()].map((name) => `${path} ${name}`))
    )
  )
  return [spec, ...sub]
}

function flagOf({ flags, description, short, long, required, optional }: Option): Flag {
  const names = [long, short].filter((name) => name !== undefined)
  const value = !required && !optional ? '' : flags.includes('<JOB>') ? 'job' : 'any'
  return { names, summary: description, value }
}

/**
 * Generates the shell functions shared by bash and zsh: `_swarm_place` loads a command's completions, and
 * `_swarm_words` prints a flag's values.
 * @param listsOf generates the assignments of the shell variables `commands` and `flags`. Only zsh includes
 * descriptions.
 */
export function sharedFunctions(specs: readonly CompletionSpec[], listsOf: (spec: CompletionSpec) => string): string {
  const branch = (spec: CompletionSpec): string => {
    const values = spec.flags.filter(({ value }) => value !== '').flatMap(({ names }) => names)
    const assignments = `values=${singleQuoted(values.join(' '))} jobs=${singleQuoted(spec.jobs)}`
    return `    ${spec.paths.map(singleQuoted).join(' | ')}) ${listsOf(spec)} ${assignments} ;;`
  }
  return `_swarm_place() {
  case "$1" in
${specs.map(branch).join('\n')}
    *) return 1 ;;
  esac
}

_swarm_words() {
  case "$1" in
${FLAG_CHOICES.map(([flag, words]) => `    ${flag}) echo ${words} ;;`).join('\n')}
  esac
}`
}
