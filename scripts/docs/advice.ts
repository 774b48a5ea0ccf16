/** Gives the commands and flags in a message to the CLI's parser, and their literal values to the readers of fields and settings. */
import { type Command, CommanderError } from 'commander'
import { createProgram } from '../../node/app/cli/program.ts'
import { withoutSynonym } from '../../node/app/command/guesses.ts'
import { readNeeds } from '../../node/app/submit/job/needs.ts'
import { readAs } from '../../node/app/submit/job/values.ts'
import { parseSetting, parseWithUnit } from '../../node/core/config/setting.ts'
import { CONFIG_KEYS, flagOf } from '../../node/core/config/table.ts'
import { type Field, JOB_FIELDS, SERVICE_FIELDS } from '../../node/jobs/fields/table.ts'
import { HOLE } from './string-literals.ts'

/** A command follows a backtick or a colon, or starts a line. It ends where the sentence goes on. */
const COMMAND =
  /(?<=^ *| {2}|[`(]|(?:[:;,]|sudo|run|see|use|with|or|then|&&) +)swarm (?=[a-z-]).*?(?=$|[`;)]|[,.:](?: |$)| (?:[ (|&>#[]|(?:or|and|shows) ))/gm
/** A word after a flag is its value if it has a digit, or ends the clause. */
const FLAG =
  /(?<![\w-])(--[a-z][a-z\d-]*)(?![\w…-])(?:[ =]((?=[^\s`]*\d)[\w.:…]*(?:[\w…]|\.\.)|none\b|[a-z]+(?=$|[`;,)]|\.$| or )))?/g
/** From here to the end of the clause, flags belong to another program. */
const FOREIGN =
  /(?:(?<![\w-])(?:(?:amd|nvidia)-smi|apt-get|aws|buildah|cp|docker|du|firewall-cmd|git|helm|INPUT|journalctl|kubectl|mpirun|npm|pacman|pip|podman|SBATCH|systemctl|tar|uv|wsl|… (?:build|pull|install)|--) |container with )[^`;\n]*/g
const PLACEHOLDER = /…|\b[A-Z_]+\b|</
/** Messages often name a command without all that it needs. */
const ACCEPTED = /\.(help|helpDisplayed|version|missingArgument|optionMissingArgument|missingMandatoryOptionValue)$/
const FIELDS: Record<string, Field> = { ...JOB_FIELDS, ...SERVICE_FIELDS }

const withSubcommands = (command: Command): Command[] => [command, ...command.commands.flatMap(withSubcommands)]
const program = await createProgram(['start', 'service'])
const commands = withSubcommands(program)
const options = new Map(commands.flatMap((command) => command.options.map((option) => [option.long, option])))

class Parsed extends Error {}
// No command may run.
for (const command of commands) command.configureOutput({ writeOut: () => {} })
program.hook('preAction', () => {
  throw new Parsed()
})

export function commandsIn(message: string): string[] {
  return message.match(COMMAND) ?? []
}

export async function commandProblem(line: string): Promise<string | undefined> {
  const all = line.match(/(?:'[^']*'|"[^"]*"|\S)+/g)?.slice(1) ?? []
  const takesValue = (at: number): boolean => options.get(all[at])?.required === true
  // Anywhere but in a flag's value, a hole may be any number of words.
  const words = all.flatMap((word, at) => (takesValue(at - 1) ? word : word.split(HOLE)[0] || []))
  try {
    await program.parseAsync(withoutSynonym(words), { from: 'user' })
  } catch (error) {
    if (!(error instanceof Parsed || (error instanceof CommanderError && ACCEPTED.test(error.code))))
      return `${line}: ${(error as Error).message}`
  }
  return undefined
}

/** A flag without its command has to suit one of the commands. */
export function flagProblems(message: string): string[] {
  return [...message.replaceAll(FOREIGN, '').matchAll(FLAG)].flatMap(([advice, flag = '', value]) => {
    const option = options.get(flag)
    if (option === undefined) return flag === '--help' ? [] : flag
    if (value === undefined || PLACEHOLDER.test(value) || !option.required) return []
    const readers = readersOf(flag, option.attributeName(), value)
    return readers.length === 0 || readers.some(succeeds) ? [] : advice
  })
}

function readersOf(flag: string, name: string, value: string): Array<() => unknown> {
  if (name === 'gpus') return [() => readNeeds({ gpus: value })]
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
