/** `swarm doctor --report`: writes a diagnostics file for a bug report, even if the node cannot start. */
import { lstatSync } from 'node:fs'
import { rm, writeFile } from 'node:fs/promises'
import { resolve } from 'node:path'
import { type LoadedConfig, loadConfig, resolveConfig } from '../../../core/config/index.ts'
import { bugReport, type DoctorResults } from '../../doctor/report/bug-report.ts'
import type { CommonFlags } from '../../command/command.ts'
import type { CheckContext } from '../../doctor/check.ts'
import { internalError } from '../../command/errors.ts'
import { type Output, printJson } from '../../terminal/output.ts'

/** The settings, or the defaults for the same data directory if they cannot be read. */
export function settingsForReport(
  { dataDir, apiSocket }: CommonFlags,
  env: NodeJS.ProcessEnv
): { loaded: LoadedConfig; settingsError?: Error } {
  const flags = { dataDir, apiSocket }
  try {
    return { loaded: loadConfig(flags, env) }
  } catch (error) {
    const safeEnv = Object.entries(env).filter(([name]) => !name.startsWith('SWARM_') || name === 'SWARM_DATA_DIR')
    return { loaded: resolveConfig({ flags, env: Object.fromEntries(safeEnv) }), settingsError: error as Error }
  }
}

/**
 * @param fileArgument the file name from the user, or true for a default name with a timestamp, so that reports do not
 * overwrite each other
 */
export async function writeReport(
  fileArgument: string | true,
  context: CheckContext,
  results: DoctorResults,
  output: Output
): Promise<void> {
  const time = new Date().toISOString().replaceAll(/[-:]|\..*/g, '')
  const file = resolve(fileArgument === true ? `swarm-report-${time}.json` : fileArgument)
  const text = `${JSON.stringify(await bugReport(context, results), null, 2)}\n`
  // World-readable, because root may write it for a user to attach. Written in place, since a rename would replace a
  // symlink such as /dev/stdout.
  await writeFile(file, text, { mode: 0o644 }).catch(async (cause: NodeJS.ErrnoException) => {
    // On a full disk, remove the empty or partial file, which could be mistaken for a report.
    if (cause.syscall === 'write' && lstatSync(file).isFile()) await rm(file).catch(() => {})
    const message = `the report cannot be written to ${file} (${cause.code ?? cause.message})`
    throw internalError('ERR_REPORT', message, 'name another file: swarm doctor --report /tmp/swarm-report.json', {
      cause
    })
  })
  if (output.json) return printJson(output, { file })
  output.out.line(file)
  output.err.line('attach this file to your bug report; it has no keys, variables, commands or names of people')
}
