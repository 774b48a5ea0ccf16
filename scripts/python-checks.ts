/** Lints the project's Python and checks its types. pyproject.toml lists the exceptions. */
import { join } from 'node:path'
import { execa } from 'execa'
import { pythonWith } from './python-tools.ts'
import { ROOT } from './root.ts'

export const REQUIREMENTS: string = join(ROOT, 'scripts', 'python-checks.txt')
const COMMANDS = [['ruff', 'check', '--quiet', '--output-format', 'concise', '.'], ['mypy']]

/**
 * Returns one message per problem. If the tools cannot be installed, it returns that error, which includes the command
 * that fixes it.
 */
export async function pythonProblems(): Promise<string[]> {
  try {
    const python = await pythonWith(REQUIREMENTS)
    const runs = COMMANDS.map(async (command) => {
      const { failed, all, message } = await execa(python, ['-m', ...command], { cwd: ROOT, all: true, reject: false })
      return failed ? [all === '' ? (message ?? command.join(' ')) : all] : []
    })
    return (await Promise.all(runs)).flat()
  } catch (error) {
    return [(error as Error).message]
  }
}
