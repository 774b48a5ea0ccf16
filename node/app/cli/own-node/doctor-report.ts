/** `swarm doctor --report`: writes one file for a bug report, also if the node cannot start. */
import { lstatSync } from 'node:fs'
import { rm, writeFile } from 'node:fs/promises'
import { resolve } from 'node:path'
import { type LoadedConfig, loadConfig, resolveConfig } from '../../../core/config/index.ts'
import { bugReport, type Examined } from '../../doctor/report/bug-report.ts'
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
    const kept = Object.entries(env).filter(([name]) => !name.startsWith('SWARM_') || name === 'SWARM_DATA_DIR')
    return { loaded: resolveConfig({ flags, env: Object.fromEntries(kept) }), settingsError: error as Error }
  }
}

/** @param given the file that the user has named. Without one, the name has the time, so that no report replaces another */
export async function writeReport(
  given: string | true,
  context: CheckContext,
  examined: Examined,
  output: Output
): Promise<void> {
  const time = new Date().toISOString().replaceAll(/[-:]|\..*/g, '')
  const file = resolve(given === true ? `swarm-report-${time}.json` : given)
  const text = `${JSON.stringify(await bugReport(context, examined), null, 2)}\n`
  // Root writes it for a user who then attaches it. It is not renamed into place, which would replace a link such as /dev/stdout.
  await writeFile(file, text, { mode: 0o644 }).catch(async (cause: NodeJS.ErrnoException) => {
    // A full disk leaves an empty or partial file, which looks like a report.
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
