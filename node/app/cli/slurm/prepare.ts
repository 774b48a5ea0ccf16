/**
 * Preparation that `swarm slurm start` and `swarm slurm pool` share. It runs on the login node, before any submission.
 */
import { existsSync, realpathSync } from 'node:fs'
import { basename, dirname, join } from 'node:path'
import { loadConfig, type LoadedConfig } from '../../../core/config/index.ts'
import { makeFolder } from '../../../core/disk/folder.ts'
import { COMMANDS_FOLDER, INSTALLED_IN, IS_PACKAGE } from '../../../core/installation.ts'
import { CONSENT, CONSENT_HINT } from '../../../core/offering/sandbox.ts'
import { MINUTE_MS } from '../../../core/text/duration.ts'
import { Allocations } from '../../../jobs/pool/slurm/allocations.ts'
import { runSlurmCommand } from '../../../jobs/pool/slurm/client.ts'
import { relayFile } from '../../../network/login-relay/file.ts'
import type { Invocation } from '../../command/command.ts'
import { UsageError } from '../../command/errors.ts'
import { setUpIfFresh } from '../../connection/join-token.ts'
import { shellWord } from '../../format/text.ts'
import { type Output, printJson, warn } from '../../terminal/output.ts'
import { askConsent, canAsk, YES_NO } from '../../terminal/question.ts'
import { longestJobMs, fitsDefaultTimeLimit } from '../../daemon/slurm/times.ts'
import { shareCode } from '../../daemon/slurm/code.ts'
import type { Request } from './request.ts'
import { providerSettings } from './settings.ts'
import { tokenFile } from './token.ts'
import { takeOwnership } from '../../../core/store/ownership.ts'
import { hasRootSettings } from '../../../core/config/root-settings.ts'

const ALLOCATION_MAIN = 'node/app/cli/slurm/allocation/main.ts'

export interface AllocationFlags {
  gpus?: string
  time?: string
  sandbox?: string
  allow?: string
  name?: string
  scratch?: string
  dryRun?: true
}

export interface PreparedSubmission {
  allocations: Allocations
  script: string
  /** Settings shared by the providers and their pool, as environment variables. */
  env: Record<string, string>
  /** The longest job time limit that fits in an allocation, such as `230m`. */
  longestJob: string
  /** Writes the join token and installs Python. Nothing is modified until this is called. */
  setUp: () => Promise<void>
}

export function allocationsOf(dataDir: string): Allocations {
  // Allocations execute programs from this directory, so a confined node must not be able to write to it.
  if (hasRootSettings(dataDir))
    throw new UsageError(
      `a confined node can write to ${dataDir}`,
      'run `swarm slurm` without sudo, or with another --data-dir'
    )
  const resolveSymlinks = (path: string): string =>
    existsSync(path) ? realpathSync(path) : join(resolveSymlinks(dirname(path)), basename(path))
  return new Allocations(resolveSymlinks(join(dataDir, 'slurm')))
}

/** @throws UsageError, SlurmError */
export async function prepare(invocation: Invocation<AllocationFlags>, request: Request): Promise<PreparedSubmission> {
  const { flags, output } = invocation
  const { scratch, name = 'slurm' } = flags
  if (scratch !== undefined && !/^[/$]/.test(scratch))
    throw new UsageError('--scratch needs an absolute path', 'name a directory of the compute nodes, like /local')
  const killWait = Number(/^KillWait\s*= (\d+)/m.exec(await runSlurmCommand('scontrol', ['show', 'config']))?.[1] ?? 30)
  const loadedConfig = await loadConfigWithConsent(invocation)
  const allocations = allocationsOf(loadedConfig.config.dataDir)
  const { folder } = allocations
  const token = tokenFile(invocation, loadedConfig, folder)
  const env = { ...providerSettings(loadedConfig), SWARM_NAME: name, SWARM_JOIN_TOKEN_FILE: token.path }
  const { minutes, gpus } = request
  const args = { folder, minutes, gpus, 'kill-wait': killWait, ...(scratch === undefined ? {} : { scratch }) }
  const script = batchScript({ ...env, SWARM_LOGIN_RELAY: relayFile(invocation.env) }, args)
  const longestMs = longestJobMs(minutes * MINUTE_MS, killWait)
  const longestJob = `${Math.max(1, Math.floor(longestMs / MINUTE_MS))}m`
  if (!fitsDefaultTimeLimit(longestMs))
    warn(
      output.err,
      `with ${minutes}m, providers take only jobs whose limit fits into the time left, at most \`swarm run --max-time ${longestJob}\`; for maps and other jobs without a limit, use --time 2h or more`
    )
  const setUp = async (): Promise<void> => {
    takeOwnership(loadedConfig.config.dataDir, 'slurm')
    await makeFolder(folder, 0o700)
    await setUpIfFresh({ ...loadedConfig.config, offer: true }, output.err)
    await token.write()
    await allocations.removeOldLogs(await allocations.list())
    output.err.line("preparing Swarm's files for the compute nodes …")
    const isInUse = async (): Promise<boolean> => (await allocations.list()).some(({ isActive }) => isActive)
    await shareCode({ root: INSTALLED_IN, isPackage: IS_PACKAGE }, folder, isInUse)
  }
  return { allocations, script, env, longestJob, setUp }
}

function batchScript(env: Record<string, string>, args: Record<string, string | number>): string {
  const flags = Object.entries(args).map(([name, value]) => `--${name}=${value}`)
  const command = [join(COMMANDS_FOLDER, 'setup/launch'), ALLOCATION_MAIN, ...flags]
  return `#!/bin/sh
# Runs \`swarm start\` with this allocation's resources, in a local directory that is removed afterwards.
${Object.entries(env)
  .map(([name, value]) => `export ${name}=${shellWord(value)}`)
  .join('\n')}
exec ${command.map(shellWord).join(' ')}
`
}

/**
 * Loads the config, asking for consent to the weaker sandbox if needed. The consent is not saved, since that would make
 * the user's node on the login node a provider too.
 */
async function loadConfigWithConsent({ flags, env, output }: Invocation<AllocationFlags>): Promise<LoadedConfig> {
  const { dataDir, apiSocket, allow, name } = flags
  const load = (sandbox?: string): LoadedConfig => loadConfig({ dataDir, apiSocket, allow, name, sandbox }, env)
  const loadedConfig = load(flags.sandbox)
  if (loadedConfig.config.sandbox !== 'full' || process.getuid?.() === 0) return loadedConfig
  if (loadedConfig.sources.sandbox === 'default' && (await askSandboxConsent(output))) return load('auto')
  throw new UsageError('allocations lack the privileges for the full sandbox', `add --sandbox auto (${CONSENT_HINT})`)
}

async function askSandboxConsent(output: Output): Promise<boolean> {
  if (!canAsk(output)) return false
  const { err } = output
  err.line(err.colors.bold('Run jobs under your cluster account, without the full sandbox?'))
  for (const line of [...CONSENT, "Check that your site's rules allow it."]) err.line(`  ${line}`)
  return (await askConsent(err, 'Yes or no? [y/N]', YES_NO, false, AbortSignal.timeout(MINUTE_MS))) === true
}

export function printDryRun(output: Output, flags: readonly string[], script: string): void {
  const command = ['sbatch', ...flags]
  if (output.json) return printJson(output, { command, script })
  output.err.line(`would submit this script with: ${command.map(shellWord).join(' ')}`)
  output.out.write(script)
}
