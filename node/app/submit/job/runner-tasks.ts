/** Finds the tasks that a project defines for `pixi run`, `pdm run` and the like. */
import { existsSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { parse } from 'smol-toml'
import { readTextFile } from '../../../core/disk/text-file.ts'
import { UsageError } from '../../command/errors.ts'

interface TaskTables {
  /** The tool's own config file. `pyproject.toml` has the same tables under `tool.NAME`. */
  file?: string
  /** Dotted paths of the TOML tables that hold tasks. `*` matches any key. */
  tables: string[]
}

const TASK_TABLES: Readonly<Record<string, TaskTables>> = {
  hatch: { file: 'hatch.toml', tables: ['envs.*.scripts', 'envs.*.extra-scripts', 'scripts'] },
  pdm: { tables: ['scripts'] },
  pipenv: { file: 'Pipfile', tables: ['scripts'] },
  pixi: { file: 'pixi.toml', tables: ['tasks', 'target.*.tasks', 'feature.*.tasks', 'feature.*.target.*.tasks'] },
  rye: { tables: ['scripts'] }
}

const POETRY_SCRIPTS = ['project.scripts', 'tool.poetry.scripts']
const OTHER_ENTRY_POINTS = ['project.gui-scripts', 'tool.poetry.plugins.console_scripts']
/** Names that Swarm treats as an interpreter or a script, even if the project defines them. */
const RESERVED = /^(python[\d.]*|bash|sh|.*\.py)$/
/** The commands of Ray, which every job has. */
const RAY_COMMANDS = /^(ray|serve|tune)$/

/**
 * Rejects a command that runs a task. Providers lack these tools, so a task named `test` would run `/usr/bin/test`
 * instead.
 * @param folder where the upward search for the tool's nearest config file starts, as in the tools themselves
 * @throws UsageError if `programName` names a task
 */
export function refuseTask(tool: string, programName: string, folder: string): void {
  if (tool === 'poetry') refusePoetryScript(programName, folder)
  const { file, tables = [] } = TASK_TABLES[tool] ?? {}
  if (tables.length === 0) return
  // Hatch takes `ENVIRONMENT:TASK`.
  const name = tool === 'hatch' ? programName.slice(programName.indexOf(':') + 1) : programName
  const tablePrefixByFile = { ...(file !== undefined && { [file]: [] }), 'pyproject.toml': ['tool', tool] }
  let isProjectRoot = dirname(folder) === folder || existsSync(join(folder, '.git'))
  for (const [configFile, prefix] of Object.entries(tablePrefixByFile)) {
    const content = readToml(join(folder, configFile))
    isProjectRoot ||= valuesAt(content, prefix)[0] !== undefined
    const [task] = tables.flatMap((table) => valuesAt(content, [...prefix, ...table.split('.'), name]))
    if (task !== undefined)
      throw new UsageError(
        `'${programName}' is a ${tool} task in ${join(folder, configFile)}, and providers cannot run ${tool}'s tasks`,
        `pass its command instead, with its variables and the tasks that it depends on. It is defined as ${JSON.stringify(task)}`
      )
  }
  if (!isProjectRoot) refuseTask(tool, programName, dirname(folder))
}

/**
 * Rejects Poetry scripts that may not run correctly. Swarm calls a `module:function` script directly. Other forms exist
 * only if the project is installed, and a job runs even if that installation fails.
 */
function refusePoetryScript(name: string, workingDir: string): void {
  let folder = workingDir
  while (!existsSync(join(folder, 'pyproject.toml')) && dirname(folder) !== folder) folder = dirname(folder)
  const path = join(folder, 'pyproject.toml')
  const content = readToml(path)
  const find = (tables: string[]): unknown =>
    tables.flatMap((table) => valuesAt(content, [...table.split('.'), name]))[0]
  const script = find(POETRY_SCRIPTS)
  if ((script ?? find(OTHER_ENTRY_POINTS)) === undefined) return
  const messagePrefix = `'${name}' is a Poetry script in ${path}`
  if (folder !== workingDir)
    throw new UsageError(`${messagePrefix}, which is not uploaded`, `add --working-dir ${folder}`)
  if (RESERVED.test(name))
    throw new UsageError(`${messagePrefix}, but providers would run another program of that name`, 'rename the script')
  if (typeof script === 'string' && /^[\w.]+:[\w.]+$/.test(script)) return
  const isPackage = valuesAt(content, ['tool', 'poetry', 'package-mode'])[0] !== false
  // Poetry's build backend skips the old form `{ callable = … }`.
  const isInstalled = isPackage && valuesAt(script, ['callable']).length === 0
  const hasNameCollision = RAY_COMMANDS.test(name) || ['/usr/bin', '/bin'].some((bin) => existsSync(join(bin, name)))
  if (!isInstalled || hasNameCollision)
    throw new UsageError(
      `${messagePrefix}, and in this form providers ${isInstalled ? 'could run another program of that name' : 'do not install it'}`,
      `write it as ${name} = "module:function" in the project's scripts, or pass its command instead`
    )
}

function readToml(path: string): unknown {
  if (!existsSync(path)) return undefined
  try {
    return parse(readTextFile(path))
  } catch (error) {
    throw new UsageError(`cannot read ${path}: ${(error as Error).message.split('\n')[0]}`, 'correct the file')
  }
}

function valuesAt(value: unknown, [key, ...rest]: string[]): unknown[] {
  if (key === undefined) return [value]
  if (typeof value !== 'object' || value === null) return []
  return Object.entries(value).flatMap(([name, inner]) => (key === '*' || key === name ? valuesAt(inner, rest) : []))
}
