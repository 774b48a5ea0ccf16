/** `swarm backup` and `swarm restore`. */
import { resolve } from 'node:path'
import { loadConfig } from '../../../core/config/index.ts'
import { CONFIRM_COMMAND } from '../../../core/state/recoveries.ts'
import { checkBackup, writeBackup } from '../../backup/backup.ts'
import type { OnProgress } from '../../backup/format.ts'
import { checkRestore, restoreBackup } from '../../backup/restore.ts'
import { findSource } from '../../backup/source.ts'
import type { Invocation } from '../../command/command.ts'
import { UsageError } from '../../command/errors.ts'
import { findNode, nodeSelectionFlags } from '../../connection/connect.ts'
import { printFields } from '../../format/table.ts'
import { plain } from '../../format/text.ts'
import { bytes, dateTime } from '../../format/units.ts'
import { INTERRUPT_EXIT_CODE, listenForInterrupt } from '../../terminal/interrupt.ts'
import { liveLines } from '../../terminal/live-lines.ts'
import { printJson, type Sink, warn } from '../../terminal/output.ts'
import { readPassphrase } from './passphrase.ts'

/** How often progress is printed when stderr is not a terminal. */
const LOG_EVERY_MS = 10_000

interface Flags {
  passphraseFile?: string
}

export async function backup({ flags, args, env, output }: Invocation<Flags>): Promise<number | void> {
  const { out, err } = output
  const file = backupFileArgument(args)
  const source = await findSource(loadConfig({ dataDir: flags.dataDir, apiSocket: flags.apiSocket }, env))
  await checkBackup(source.dataDir, file)
  const passphrase = await readPassphrase(err, flags.passphraseFile, true)
  if (passphrase === undefined) return INTERRUPT_EXIT_CODE
  const report = await withProgress(
    err,
    'backing up',
    async (hooks) => await writeBackup({ ...hooks, source, file, passphrase })
  )
  if (report === undefined) return INTERRUPT_EXIT_CODE
  for (const warning of report.warnings) warn(err, plain(warning))
  if (output.json) return printJson(output, report)
  out.line(`wrote ${file} (${bytes(report.sizeBytes)})`)
  err.line('keep it on another machine; it cannot be restored without the passphrase')
  err.line('dataset files and results outside the data directory are not included')
}

export async function restore({ flags, args, env, output }: Invocation<Flags>): Promise<number | void> {
  const { out, err } = output
  const file = backupFileArgument(args)
  const { dataDir } = await findNode(flags, env)
  await checkRestore(dataDir, file)
  const passphrase = await readPassphrase(err, flags.passphraseFile, false)
  if (passphrase === undefined) return INTERRUPT_EXIT_CODE
  const report = await withProgress(
    err,
    'restoring',
    async (hooks) => await restoreBackup({ ...hooks, dataDir, file, passphrase })
  )
  if (report === undefined) return INTERRUPT_EXIT_CODE
  if (output.json) printJson(output, report)
  else
    printFields(out, {
      restored: plain(report.peer),
      into: dataDir,
      'backed up': `${dateTime(report.createdAt)} on ${plain(report.host)}`,
      workloads: report.workloads.map(({ kind, name }) => `${kind} ${plain(name)}`).join('\n')
    })
  for (const warning of report.warnings) warn(err, plain(warning))
  const nodeFlags = nodeSelectionFlags(flags)
  err.line(`this node offers nothing, places no jobs and resumes no workloads until you confirm it:
  1. turn the old node off for good
  2. start this one:          swarm start --detach${nodeFlags}
  3. check friends and bans:  swarm friends${nodeFlags}
  4. confirm:                 ${CONFIRM_COMMAND}${nodeFlags}`)
}

function backupFileArgument([name = '']: string[]): string {
  if (name === '' || name === '-' || name.endsWith('/'))
    throw new UsageError(`'${name}' is not the name of a file`, 'name the backup file, like node.age')
  return resolve(name)
}

/** Runs `work` and displays its progress. Returns undefined if it was interrupted. */
async function withProgress<T>(
  err: Sink,
  label: string,
  work: (hooks: { signal: AbortSignal; onProgress: OnProgress }) => Promise<T>
): Promise<T | undefined> {
  using interrupt = listenForInterrupt()
  const live = err.isTerminal ? liveLines(err) : undefined
  let loggedAt = performance.now()
  const onProgress: OnProgress = (done, total) => {
    const line = (): string => `${label}: ${bytes(done)}${total === undefined ? '' : ` of ${bytes(total)}`}`
    if (live !== undefined) return live.show(() => [line()])
    if (performance.now() - loggedAt < LOG_EVERY_MS) return
    loggedAt = performance.now()
    err.line(line())
  }
  live?.show(() => [`${label}…`])
  try {
    return await work({ signal: interrupt.signal, onProgress })
  } catch (error) {
    if (!interrupt.signal.aborted) throw error
  } finally {
    // Return to the start of the line, because the terminal may have echoed ^C.
    if (live !== undefined) err.write('\r')
    live?.show(() => [])
    live?.close()
  }
  err.line('interrupted; nothing was written')
  return undefined
}
