/** Finds the tasks that a project defines for `pixi run`, `pdm run` and the like. */
import { existsSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { parse as parseToml } from 'smol-toml'
import { readTextFile } from '../../../../core/disk/text-file.ts'
import { UsageError } from '../../command/errors.ts'

interface TaskTables {
  /** The tool's own file. `pyproject.toml` has the same tables below `tool.NAME`. */
  file?: string
  /** `*` stands for any key. */
  tables: string[]
}

const TASK_TABLES: Readonly<Record<string, TaskTables>> = {
  hatch: { file: 'hatch.toml', tables: ['envs.*.scripts', 'envs.*.extra-scripts', 'scripts'] },
  pdm: { tables: ['scripts'] },
  pipenv: { file: 'Pipfile', tables: ['scripts'] },
  pixi: { file: 'pixi.toml', tables: ['tasks', 'target.*.tasks', 'feature.*.tasks', 'feature.*.target.*.tasks'] },
  rye: { tables: ['scripts'] }
}

/**
 * Providers do not have these tools, and without them the task `test` would run `/usr/bin/test`.
 * @param folder like the tools, the search goes up from here to the nearest file that configures the tool
 * @throws UsageError if `word` names a task
 */
export function refuseTask(tool: string, word: string, folder: string): void {
  const { file, tables = [] } = TASK_TABLES[tool] ?? {}
  if (tables.length === 0) return
  // Hatch takes `ENVIRONMENT:TASK`.
  const name = tool === 'hatch' ? word.slice(word.indexOf(':') + 1) : word
  const places = { ...(file !== undefined && { [file]: [] }), 'pyproject.toml': ['tool', tool] }
  let isTop = dirname(folder) === folder || existsSync(join(folder, '.git'))
  for (const [place, prefix] of Object.entries(places)) {
    const content = readToml(join(folder, place))
    isTop ||= valuesAt(content, prefix)[0] !== undefined
    const [task] = tables.flatMap((table) => valuesAt(content, [...prefix, ...table.split('.'), name]))
    if (task !== undefined)
      throw new UsageError(
        `'${word}' is a ${tool} task in ${join(folder, place)}, and providers cannot run ${tool}'s tasks`,
        `pass its command instead, with its variables and the tasks that it depends on. It is defined as ${JSON.stringify(task)}`
      )
  }
  if (!isTop) refuseTask(tool, word, dirname(folder))
}

function readToml(path: string): unknown {
  try {
    return existsSync(path) ? parseToml(readTextFile(path)) : undefined
  } catch (error) {
    throw new UsageError(`cannot read ${path}: ${(error as Error).message.split('\n')[0]}`, 'correct the file')
  }
}

function valuesAt(value: unknown, [key, ...rest]: string[]): unknown[] {
  if (key === undefined) return [value]
  if (typeof value !== 'object' || value === null) return []
  return Object.entries(value).flatMap(([name, inner]) => (key === '*' || key === name ? valuesAt(inner, rest) : []))
}
