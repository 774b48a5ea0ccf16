/**
 * A persistent shell inside a job's network namespace, started when the namespace is created. It runs the commands that
 * it reads from stdin. Joining a job's mesh takes six tool calls, and spawning each from the node would block the node.
 */
import { tool } from '../host/command.ts'
import { PrivilegedError } from '../error.ts'
import { Helper } from '../host/helper.ts'
import { singleQuoted } from '../host/shell-quote.ts'
import { nsenterNetworkArgs, type UserNamespaces } from '../names.ts'

/** A tool with its arguments and its input. */
export interface ShellCommand {
  argv: [string, ...string[]]
  input?: string
}

/** The shell of one namespace. It runs scripts one at a time, and keeps the namespace alive while it runs. */
export class NetShell extends Helper {
  /** @param namespacePath a path of the namespace, which only has to exist while the shell starts */
  constructor(namespacePath: string, userNamespaces?: UserNamespaces) {
    super([
      'nsenter',
      ...nsenterNetworkArgs({ namespacePath, userNamespaces }),
      '--',
      tool('setpriv'),
      '--pdeathsig=KILL',
      '--',
      tool('sh')
    ])
  }

  /** Runs commands in order, up to the first that fails. Rejects with `tool-failed` and the last lines of output. */
  async run(commands: ShellCommand[]): Promise<void> {
    const problem = (await this.ask(scriptText(commands))) ?? 'has no result: the shell in the namespace has ended'
    const label = commands.map(({ argv }) => argv.slice(0, 3).join(' ')).join('; ')
    if (problem !== '') throw new PrivilegedError('tool-failed', `${label} ${problem}`)
  }
}

/** Prints an empty line on success, or else the exit code and the last lines of output. */
const PRINT_RESULT = `code=$?
[ $code = 0 ] && echo || printf 'exited %s: %s\\n' $code "$(printf %s "$output" | tail -n 4 | tr '\\n' '|')"`

/** The shell script for one `run`: a subshell that stops at the first failure, followed by `PRINT_RESULT`. */
export function scriptText(commands: ShellCommand[]): string {
  const lines = commands.flatMap(({ argv: [file, ...args], input }, index) => {
    const command = [tool(file), ...args].map(singleQuoted).join(' ')
    if (input === undefined) return [`${command} </dev/null`]
    const delimiter = `swarm-input-${index}`
    if (input.split('\n').includes(delimiter))
      throw new PrivilegedError('bad-argument', 'the input contains the line that ends it')
    return [`${command} <<'${delimiter}'`, input.replace(/\n$/, ''), delimiter]
  })
  return ['output=$(', 'exec 2>&1', 'set -e', ...lines, ')', PRINT_RESULT].join('\n')
}
