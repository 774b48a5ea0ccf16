/**
 * A shell inside a job's network namespace. It is started when the namespace is made, and runs the host tools that it
 * reads on its standard input: it took six of them to join a job's mesh, and starting each from the node would stop that.
 */
import { tool } from '../host/command.ts'
import { PrivilegedError } from '../error.ts'
import { Helper } from '../host/helper.ts'
import { inNetwork, type UserNamespaces } from '../names.ts'

/** A tool with its arguments and its input. */
export interface ShellCommand {
  argv: [string, ...string[]]
  input?: string
}

/** The shell of one namespace. It does one run after the other. A namespace exists as long as a process is in it. */
export class NetShell extends Helper {
  /** @param namespacePath a path of the namespace, which has to exist only now */
  constructor(namespacePath: string, userNamespaces?: UserNamespaces) {
    super([
      'nsenter',
      ...inNetwork({ namespacePath, userNamespaces }),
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

/** Answers with an empty line after a success, or else with the exit code and the last lines of output. */
const ANSWER = `code=$?
[ $code = 0 ] && echo || printf 'exited %s: %s\\n' $code "$(printf %s "$output" | tail -n 4 | tr '\\n' '|')"`

/** The shell script of one run: a subshell that stops at the first failure, and the answer. */
export function scriptText(commands: ShellCommand[]): string {
  const lines = commands.flatMap(({ argv: [file, ...args], input }, at) => {
    const command = [tool(file), ...args].map(quote).join(' ')
    if (input === undefined) return [`${command} </dev/null`]
    const delimiter = `swarm-input-${at}`
    if (input.split('\n').includes(delimiter))
      throw new PrivilegedError('bad-argument', 'the input contains the line that ends it')
    return [`${command} <<'${delimiter}'`, input.replace(/\n$/, ''), delimiter]
  })
  return ['output=$(', 'exec 2>&1', 'set -e', ...lines, ')', ANSWER].join('\n')
}

function quote(word: string): string {
  return `'${word.replaceAll("'", `'\\''`)}'`
}
