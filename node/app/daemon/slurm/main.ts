/** The entry point of the Slurm batch script. Runs one provider with a new identity until the allocation ends. */
import { existsSync } from 'node:fs'
import { rm, writeFile } from 'node:fs/promises'
import { totalmem } from 'node:os'
import { join } from 'node:path'
import { parseArgs } from 'node:util'
import { GIVEN_COPY } from '../../../core/code/copies.ts'
import { FIRST_START } from '../../../core/offering/lifetime.ts'
import { formatDuration, MINUTE_MS, SECOND_MS } from '../../../core/text/duration.ts'
import { Allocations, PROVIDER_LEFT_LINE, PROVIDER_STARTED_LINE } from '../../../jobs/pool/slurm/allocations.ts'
import { runSlurmCommand } from '../../../jobs/pool/slurm/client.ts'
import { sharedCodeDir } from './code.ts'
import { runProvider } from './provider.ts'
import { resourceVariables } from './resources.ts'
import { resolveScratchDir, makeDataDir, removeAbandoned, removeDataDir } from './scratch.ts'
import { providerTimeLimits } from './times.ts'

const { env } = process
const stringOption = { type: 'string', default: '' } as const
const { values } = parseArgs({
  options: {
    folder: stringOption,
    minutes: stringOption,
    gpus: stringOption,
    'kill-wait': stringOption,
    scratch: stringOption
  }
})
const id = env['SLURM_JOB_ID'] ?? ''
const gpus = Number(values.gpus)

/**
 * The time left in the allocation. Asks Slurm, because the site or --time-min may have shortened the limit.
 * SLURM_JOB_END_TIME exists since Slurm 23.02.
 */
async function remainingMs(): Promise<number> {
  const options = { variables: { SLURM_TIME_FORMAT: '%s' }, signal: AbortSignal.timeout(15 * SECOND_MS) }
  const end =
    env['SLURM_JOB_END_TIME'] ??
    (await runSlurmCommand('squeue', ['-h', '-j', id, '-o', '%e'], options).catch(() => ''))
  return (Number(end) * SECOND_MS || performance.timeOrigin + Number(values.minutes) * MINUTE_MS) - Date.now()
}

async function runAllocation(stop: AbortSignal): Promise<number> {
  const hasOnlyAmdGpus = existsSync('/dev/kfd') && !existsSync('/dev/nvidiactl')
  const resources = resourceVariables(env, gpus, { memoryMib: totalmem() / 2 ** 20, hasOnlyAmdGpus })
  const readyFile = new Allocations(values.folder).readyFile(id)
  // A requeued job keeps its ID, so a stale ready file may exist.
  await rm(readyFile, { force: true })
  const scratchDir = resolveScratchDir(values.scratch, env)
  env['TMPDIR'] = scratchDir
  await removeAbandoned(scratchDir)
  const times = providerTimeLimits(await remainingMs(), Number(values['kill-wait']))
  const codeDir = await sharedCodeDir(values.folder)
  const dataDir = await makeDataDir(scratchDir)
  const settings = {
    SWARM_NAME: `${env['SWARM_NAME']?.slice(0, 31 - id.length)}-${id}`,
    SWARM_LISTEN: '/ip4/0.0.0.0/tcp/0',
    SWARM_FOR: formatDuration(times.for),
    [FIRST_START]: String(Date.now()),
    SWARM_SHUTDOWN_TIMEOUT: formatDuration(times.shutdownTimeout),
    // Environments stay on the local disk, because their locks do not work across hosts.
    SWARM_ENVIRONMENTS_DIR: join(dataDir, 'environments', 'layers'),
    [GIVEN_COPY]: codeDir,
    // The batch script already has the relevant settings from the clone's .env.
    SWARM_DOT_ENV: undefined
  }
  try {
    return await runProvider({
      dataDir,
      gpus,
      stop,
      stopMs: times.shutdownTimeout + SECOND_MS,
      env: { ...env, ...resources, ...settings },
      onReady: ({ name }) => writeFile(readyFile, name).catch(() => {})
    })
  } finally {
    await rm(readyFile, { force: true }).catch(() => {})
    await removeDataDir(dataDir)
  }
}

const stopping = new AbortController()
for (const signal of ['SIGTERM', 'SIGINT', 'SIGHUP']) process.on(signal, () => stopping.abort())
// Ignore write errors: the log is usually in the home directory, and a full disk there must not stop the provider.
process.stderr.on('error', () => {}).write(`${PROVIDER_STARTED_LINE}\n`)
try {
  process.exitCode = await runAllocation(stopping.signal)
  if (process.exitCode === 0) process.stderr.write(`${PROVIDER_LEFT_LINE}\n`)
} catch (error) {
  process.stderr.write(`error: ${(error as Error).message}\n`)
  process.exitCode = 1
}
