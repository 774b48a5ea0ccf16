/** `swarm config`: prints all settings, their values, and where each value comes from. */
import { flagOf, listConfig, loadConfig, nameOf } from '../../../core/config/index.ts'
import { addUnit, type ConfigRow } from '../../../core/config/options.ts'
import { responseJson, apiClient } from '../../http/client.ts'
import { isAlive } from '../../http/socket.ts'
import type { Invocation } from '../../command/command.ts'
import { UsageError } from '../../command/errors.ts'
import { configuredSocket } from '../../connection/connect.ts'
import { printTable } from '../../format/table.ts'
import { printJson, warn } from '../../terminal/output.ts'
import { configKeyOf } from './config-set.ts'

/** Prints the settings of the running node, or those that a node would have if it were started now. */
export async function showConfig({ flags, env, output }: Invocation<unknown>): Promise<void> {
  const { dataDir, apiSocket } = flags as { dataDir?: string; apiSocket?: string }
  const loaded = loadConfig({ dataDir, apiSocket }, env)
  const rows = await withRunningOverrides(listConfig(loaded), configuredSocket(loaded.config))
  const { file } = loaded
  if (output.json) return printJson(output, { file, settings: rows, warnings: loaded.warnings })
  const { out, err } = output
  const { dim, bold } = out.colors
  const displayRows = rows.map((row) => ({ ...row, value: addUnit(row.key, row.value) }))
  printTable(out, displayRows, [
    { head: 'SETTING', cell: ({ key }) => nameOf(key) },
    { head: 'VALUE', least: 14, cell: ({ source, value }) => (source === 'default' ? value : bold(value)) },
    { head: 'FROM', leaveOut: 2, cell: ({ source }) => (source === 'default' ? dim(source) : source) },
    { head: 'VARIABLE', leaveOut: 3, cell: ({ variable }) => variable },
    { head: 'START FLAG', leaveOut: 1, cell: ({ key }) => flagOf(key) }
  ])
  err.line(
    err.colors.dim(
      `order of precedence: flags, environment variables, ${file}, defaults; \`swarm start --help\` explains each setting`
    )
  )
  for (const warning of loaded.warnings) warn(err, warning)
}

/** Prints the value of one setting on stdout, and its source on stderr. */
export async function showSetting({ args: [name = ''], flags, env, output }: Invocation<unknown>): Promise<void> {
  const key = configKeyOf(name)
  const loaded = loadConfig({ dataDir: flags.dataDir, apiSocket: flags.apiSocket }, env)
  const rows = await withRunningOverrides(listConfig(loaded), configuredSocket(loaded.config))
  const row = rows.find((each) => each.key === key)
  if (row === undefined) throw new UsageError(`${name} cannot be shown`, '`swarm config` lists the settings')
  if (output.json) return printJson(output, row)
  output.out.line(addUnit(key, row.value))
  output.err.line(output.err.colors.dim(`from: ${row.source}`))
}

/** Overlays the running node's flags and environment variables, which apply for as long as it runs. */
async function withRunningOverrides(rows: ConfigRow[], socket: string): Promise<ConfigRow[]> {
  if (!(await isAlive(socket))) return rows
  const running = await responseJson(apiClient(socket).settings.$get())
  const runningRows = new Map(running.settings.map((row) => [row.key, row]))
  return rows.map((row) => {
    const runningRow = runningRows.get(row.key)
    return runningRow === undefined || runningRow.source === 'default' || runningRow.source === 'file'
      ? row
      : runningRow
  })
}
