/**
 * Validates the commands and flags that Swarm's messages suggest. It runs them through the CLI parser, and their
 * literal values through the parsers of fields and settings.
 */
import { type Command, CommanderError } from 'commander'
import { createProgram } from '../../node/app/cli/program.ts'
import { expandSynonym } from '../../node/app/command/guesses.ts'
import { readNeeds } from '../../node/app/submit/job/needs.ts'
import { readAs } from '../../node/app/submit/job/values.ts'
import { parseSetting, parseWithUnit } from '../../node/core/config/setting.ts'
import { CONFIG_KEYS, flagOf } from '../../node/core/config/table.ts'
import { type Field, JOB_FIELDS, SERVICE_FIELDS } from '../../node/jobs/fields/table.ts'
import { HOLE } from './string-literals.ts'

/**
 * Matches a `swarm` command that starts a line, or follows a backtick, punctuation or a word such as "run". It ends
 * where the surrounding sentence resumes.
 */
const COMMAND =
  /(?<=^ *| {2}|[`(]|(?:[:;,]|sudo|run|see|use|with|or|then|&&) +)swarm (?=[a-z-]).*?(?=$|[`;)]|[,.:](?: |$)| (?:[ (|&>#[]|(?:or|and|shows) ))/gm
/** Matches a flag. The next word counts as its value if it contains a digit, or ends the clause. */
const FLAG =
  /(?<![\w-])(--[a-z][a-z\d-]*)(?![\w…-])(?:[ =]((?=[^\s`]*\d)[\w.:…]*(?:[\w…]|\.\.)|none\b|[a-z]+(?=$|[`;,)]|\.$| or )))?/g
/** Matches another program's command up to the end of the clause. Its flags are not checked. */
const OTHER_PROGRAM =
  /(?:(?<![\w-])(?:(?:amd|nvidia)-smi|apt-get|aws|buildah|cp|docker|du|firewall-cmd|git|helm|INPUT|journalctl|kubectl|mpirun|npm|pacman|pip|podman|SBATCH|systemctl|tar|uv|wsl|… (?:build|pull|install)|--) |container with )[^`;\n]*/g
const PLACEHOLDER = /…|\b[A-Z_]+\b|</
/** Commander error codes to ignore. Messages often mention a command without its required arguments. */
const IGNORED_ERROR_CODES =
  /\.(help|helpDisplayed|version|missingArgument|optionMissingArgument|missingMandatoryOptionValue)$/
const FIELDS: Record<string, Field> = { ...JOB_FIELDS, ...SERVICE_FIELDS }

const withSubcommands = (command: Command): Command[] => [command, ...command.commands.flatMap(withSubcommands)]
const program = await createProgram(['start', 'service'])
const commands = withSubcommands(program)
const options = new Map(commands.flatMap((command) => command.options.map((option) => [option.long, option])))

/** Thrown to stop a command after it has parsed successfully, before its action runs. */
class Parsed extends Error {}
// Only parse commands: suppress their output, and abort before any action runs.
for (const command of commands) command.configureOutput({ writeOut: () => {} })
program.hook('preAction', () => {
  throw new Parsed()
})

export function commandsIn(message: string): string[] {
  return message.match(COMMAND) ?? []
}

export async function commandProblem(line: string): Promise<string | undefined> {
  const tokens = line.match(/(?:'[^']*'|"[^"]*"|\S)+/g)?.slice(1) ?? []
  const takesValue = (at: number): boolean => options.get(tokens[at])?.required === true
  // Outside a flag's value, an interpolated value (`HOLE`) may stand for any number of arguments, so drop it.
  const args = tokens.flatMap((word, at) => (takesValue(at - 1) ? word : word.split(HOLE)[0] || []))
  try {
    await program.parseAsync(expandSynonym(args), { from: 'user' })
  } catch (error) {
    if (!(error instanceof Parsed || (error instanceof CommanderError && IGNORED_ERROR_CODES.test(error.code))))
      return `${line}: ${(error as Error).message}`
  }
  return undefined
}

/**
 * Returns the invalid flags in a message. A flag mentioned without its command must be valid for at least one command.
 */
export function flagProblems(message: string): string[] {
  return [...message.replaceAll(OTHER_PROGRAM, '').matchAll(FLAG)].flatMap(([advice, flag = '', value]) => {
    const option = options.get(flag)
    if (option === undefined) return flag === '--help' ? [] : flag
    if (value === undefined || PLACEHOLDER.test(value) || !option.required) return []
    const parsers = valueParsersFor(flag, option.attributeName(), value)
    return parsers.length === 0 || parsers.some(succeeds) ? [] : advice
  })
}

function valueParsersFor(flag: string, name: string, value: string): Array<() => unknown> {
  if (name === 'gpus' || name === 'nodes') return [() => readNeeds({ [name]: value })]
  const kind = FIELDS[name]?.kind
  return [
    ...(kind === undefined ? [] : [() => kind.read && readAs(kind, name, value as never)]),
    ...CONFIG_KEYS.filter((key) => key === name).map((key) => () => parseSetting(key, value, name)),
    ...CONFIG_KEYS.filter((key) => flagOf(key) === flag).map((key) => () => parseWithUnit(key, value, flag))
  ]
}

function succeeds(read: () => unknown): boolean {
  try {
    read()
    return true
  } catch {
    return false
  }
}
