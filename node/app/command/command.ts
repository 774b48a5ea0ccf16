/** The base of all commands: common flags, error printing and lazily loaded actions. */
import { Command, CommanderError, type HelpContext, Option, type ParseOptionsResult } from 'commander'
import { takeDotEnv } from '../../core/config/dot-env.ts'
import { printFailure, UsageError } from './errors.ts'
import { ExitCode } from './exit-codes.ts'
import { wrongCommandError } from './guesses.ts'
import { GLOBAL_GROUP, HELP_LAYOUT } from './help.ts'
import { cleanArguments, cleanFlags } from './pasted-arguments.ts'
import { type Output, processOutput } from '../terminal/output.ts'
import { parseAmount } from '../../core/text/money.ts'

/** Flags that every command has. */
export interface CommonFlags {
  json?: true
  dataDir?: string
  apiSocket?: string
}

/** The arguments of a command's action. */
export interface Invocation<F> {
  flags: F & CommonFlags
  args: string[]
  output: Output
  env: NodeJS.ProcessEnv
  /** The parsed command, which knows whether a value is a default. */
  command: Command
}

/** Runs a command and resolves with its exit code. No return value means exit code 0. */
export type Action<F> = (invocation: Invocation<F>) => Promise<number | void>

/** @param path such as `swarm job show` */
type ActionWrapper = (action: Action<object>, path: string) => Action<object>
const wrappers = new WeakMap<Command, ActionWrapper>()

/** Runs every action of a program through `wrapper`. */
export function wrapActions(program: Command, wrapper: ActionWrapper): void {
  wrappers.set(program, wrapper)
}

/** Name and description of the `help` subcommand. */
export const HELP_COMMAND = ['help [command]', 'show help for a command'] as const

/** Imports its action only when it runs, since each command needs only a small part of Swarm. */
class LazyCommand extends Command {
  #takesCommand = false
  #shortHelp: string | undefined

  /** Sets what `--help` prints, and adds `--help-all` for the complete text. */
  shortHelp(text: string): this {
    this.#shortHelp = text
    const option = new Option('--help-all', 'show all flags').helpGroup(GLOBAL_GROUP)
    return this.addOption(option).on('option:help-all', () => {
      this.#shortHelp = undefined
      this.help()
    })
  }

  override outputHelp(context?: HelpContext | ((text: string) => string)): void {
    if (this.#shortHelp === undefined) super.outputHelp(context as HelpContext)
    else this.configureOutput().writeOut?.(this.#shortHelp)
  }

  /** Treats everything from the second argument on as a command to run, even without `--`: `swarm exec JOB ls -l`. */
  takesCommand(): this {
    this.#takesCommand = true
    return this
  }

  override parseOptions(argv: string[]): ParseOptionsResult {
    if (!this.#takesCommand) return super.parseOptions(argv)
    const takesValue = (word = ''): boolean => this.options.some(({ long, required }) => required && long === word)
    const [, start] = [...argv.keys()].filter((index) => !argv[index]?.startsWith('-') && !takesValue(argv[index - 1]))
    const needsNoSeparator = start === undefined || argv.slice(0, start).includes('--')
    return super.parseOptions(needsNoSeparator ? argv : argv.toSpliced(start, 0, '--'))
  }

  /**
   * Sets the command's action.
   * @param load imports the module that exports the action
   * @param name the name of that export
   */
  runs<Name extends string>(load: () => Promise<Record<Name, Action<never>>>, name: Name): this {
    return this.helpCommand(false).action(async () => {
      this.#refuseIgnoredPrivacy()
      const flags = cleanFlags(this, this.optsWithGlobals<CommonFlags>())
      if (process.getuid?.() === 0)
        await (await import('./no-links.ts')).stopFollowingLinks(pathOf(this), this.args, flags)
      const { [name]: action } = await load()
      const output = processOutput(flags.json === true)
      const common = { args: cleanArguments(this), output, env: process.env, command: this }
      const run = wrappers.get(rootOf(this))?.(action as Action<object>, pathOf(this)) ?? action
      process.exitCode = (await run({ ...common, flags: flags as never })) ?? ExitCode.ok
    })
  }

  /**
   * Rejects a parent command's privacy flags. `swarm map --only mine resume NAME` parses, but would silently keep the
   * map's stored `--only` value.
   */
  #refuseIgnoredPrivacy(): void {
    const flag = ['only', 'forget'].find((key) => this.parent?.getOptionValueSource(key) === 'cli')
    if (flag === undefined) return
    throw new UsageError(`${this.name()} cannot change --${flag}`, `run the original command again with --${flag}`)
  }
}

/** Returns a function that adds subcommands to a command, each with the common flags. */
export function subcommandAdder(parent: Command): (name: string, summary: string) => LazyCommand {
  return (name, summary) => {
    const subcommand = withCommonFlags(new LazyCommand(name)).description(summary).summary(summary)
    parent.addCommand(subcommand.helpCommand(...HELP_COMMAND))
    return subcommand
  }
}

/** Adds the common flags, and makes the command throw instead of ending the process. */
export function withCommonFlags<C extends Command>(command: C): C {
  const global = (flags: string, description: string): Option => new Option(flags, description).helpGroup(GLOBAL_GROUP)
  return command
    .addOption(global('--json', 'print the result as JSON on stdout'))
    .addOption(global('--data-dir <PATH>', 'data directory of the node (SWARM_DATA_DIR)'))
    .addOption(
      global('--api-socket <PATH>', 'API socket of the node, if it is not in the data directory (SWARM_API_SOCKET)')
    )
    .exitOverride()
    .configureOutput({ writeErr: () => {}, outputError: () => {} })
    .addHelpOption(global('-h, --help', 'show this help'))
    .configureHelp(HELP_LAYOUT)
}

/** Parses and runs the command line, prints any error, and returns the exit code. */
export async function execute(program: Command, argv: string[]): Promise<number> {
  try {
    takeDotEnv(process.env)
    await program.parseAsync(argv, { from: 'user' })
    return Number(process.exitCode ?? ExitCode.ok)
  } catch (error) {
    if (error instanceof CommanderError && error.exitCode === 0) return ExitCode.ok
    if (error instanceof CommanderError && error.code === 'commander.help') {
      const writeErr = (text: string): void => void process.stderr.write(text)
      findCommand(program, argv).configureOutput({ writeErr }).outputHelp({ error: true })
      return ExitCode.usage
    }
    const json = argv.slice(0, argv.includes('--') ? argv.indexOf('--') : undefined).includes('--json')
    const command = findCommand(program, argv)
    return printFailure(
      (await otherSettingError(error, command)) ?? toUsageError(error, command, argv),
      processOutput(json),
      (process.env['DEBUG'] ?? '').includes('swarm')
    )
  }
}

/**
 * `provider set` has flags only for the settings that a running node can change. If an unknown flag names another
 * setting, returns an error that points to `swarm config set`.
 */
async function otherSettingError(error: unknown, command: Command): Promise<UsageError | undefined> {
  if (!(error instanceof CommanderError) || pathOf(command) !== 'swarm provider set') return undefined
  const name = unknownFlagOf(error)
  const { CONFIG_KEYS, nameOf } = await import('../../core/config/index.ts')
  if (!CONFIG_KEYS.some((key) => nameOf(key) === name)) return undefined
  return new UsageError(
    `\`swarm provider set\` cannot change --${name}`,
    `save it for the next start: swarm config set ${name} VALUE`,
    { cause: error }
  )
}

/** The name of the flag that commander has refused, without its dashes. */
function unknownFlagOf(error: CommanderError): string | undefined {
  return /unknown option '--([a-z-]+)/.exec(error.message)?.[1]
}

/** Converts a commander error into a UsageError. Other errors are returned unchanged. */
function toUsageError(error: unknown, command: Command, argv: string[]): unknown {
  if (!(error instanceof CommanderError)) return error
  const spaced = error.code === 'commander.excessArguments' ? spacedAmount(argv) : undefined
  if (spaced !== undefined) {
    const joined = spaced.replace(' ', '').toUpperCase()
    return new UsageError(`'${spaced}' is two arguments`, `write the amount without a space: ${joined}`, {
      cause: error
    })
  }
  const wrongCommand =
    error.code === 'commander.excessArguments' ? wrongCommandError(pathOf(command), command.args) : undefined
  if (wrongCommand !== undefined) return wrongCommand
  // Commander would suggest the opposite of what the user wants.
  const unknown = unknownFlagOf(error)
  if (unknown !== undefined && command.options.some(({ long }) => long === `--no-${unknown}`))
    return new UsageError(`unknown option '--${unknown}'`, 'leave it out: that is the default', { cause: error })
  const text = error.message.replace(/^error: /, '').replaceAll('\n', ' ')
  const flag = command.options.some(({ long }) => long === '--help-all') ? '--help-all' : '--help'
  const help = command.parent === null ? 'swarm help --all' : `${pathOf(command)} ${flag}`
  return new UsageError(text, `see \`${help}\``, { cause: error })
}

/** The first number that is followed by a currency, such as `5 usd`. */
function spacedAmount(argv: readonly string[]): string | undefined {
  const pairs = argv.slice(1).map((word, index) => `${argv[index]?.replace(/^--.*=/, '')} ${word}`)
  return pairs.find((pair) => parseAmount(pair)?.currency !== undefined && /\d [a-z]/i.test(pair))
}

/** Finds the subcommand named by the leading arguments, such as `job show`. */
function findCommand(program: Command, argv: string[]): Command {
  let found = program
  for (const [index, word] of argv.entries()) {
    if (argv[index - 1] === '--on') continue
    const next = found.commands.find((one) => one.name() === word || one.aliases().includes(word))
    if (next !== undefined) found = next
    else if (!word.startsWith('-')) break
  }
  return found
}

function rootOf(command: Command): Command {
  return command.parent === null ? command : rootOf(command.parent)
}

function pathOf(command: Command): string {
  return command.parent === null ? command.name() : `${pathOf(command.parent)} ${command.name()}`
}
