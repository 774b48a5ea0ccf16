/** Lints all Python of the project, and checks the types of the package `swarm`: see pyproject.toml. */
import { createHash } from 'node:crypto'
import { existsSync, readFileSync } from 'node:fs'
import { rename, rm } from 'node:fs/promises'
import { join } from 'node:path'
import { execa } from 'execa'
import { findPython } from '../node/lease/environment/python.ts'
import { ROOT } from './root.ts'

const REQUIREMENTS = join(ROOT, 'scripts', 'python-checks.txt')
const COMMANDS = [['ruff', 'check', '--quiet', '--output-format', 'concise', '.'], ['mypy']]

/** Returns a text for each problem. Without a Python that can install the tools, that is one, with the command that helps. */
export async function pythonProblems(): Promise<string[]> {
  try {
    const python = join(await toolsFolder(), 'bin', 'python')
    const runs = COMMANDS.map(async (command) => {
      const { failed, all, message } = await execa(python, ['-m', ...command], { cwd: ROOT, all: true, reject: false })
      return failed ? [all === '' ? (message ?? command.join(' ')) : all] : []
    })
    return (await Promise.all(runs)).flat()
  } catch (error) {
    return [(error as Error).message]
  }
}

/** The tools are installed once for each version of their list. */
async function toolsFolder(): Promise<string> {
  const digest = createHash('sha256').update(readFileSync(REQUIREMENTS)).digest('hex').slice(0, 12)
  const folder = join(ROOT, 'node_modules', '.cache', `python-checks-${digest}`)
  if (existsSync(folder)) return folder
  const { executable } = await findPython()
  const making = `${folder}.new`
  await rm(making, { recursive: true, force: true })
  await execa(executable, ['-m', 'venv', making])
  const pip = ['-m', 'pip', 'install', '--disable-pip-version-check']
  await execa(join(making, 'bin', 'python'), [...pip, '--quiet', '--only-binary', ':all:', '-r', REQUIREMENTS])
  await rename(making, folder)
  return folder
}
