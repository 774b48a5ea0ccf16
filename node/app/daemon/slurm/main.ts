/** The program of the batch script: one provider with a new identity, for as long as the allocation lasts. */
import { existsSync } from 'node:fs'
import { rm, writeFile } from 'node:fs/promises'
import { totalmem } from 'node:os'
import { join } from 'node:path'
import { parseArgs } from 'node:util'
import { GIVEN_COPY } from '../../../core/code/copies.ts'
import { FIRST_START } from '../../../core/offering/lifetime.ts'
import { formatDuration, MINUTE_MS, SECOND_MS } from '../../../core/text/duration.ts'
import { Allocations, LEFT, STARTED } from '../../../jobs/pool/slurm/allocations.ts'
import { slurm } from '../../../jobs/pool/slurm/client.ts'
import { sharedCode } from './code.ts'
import { runProvider } from './provider.ts'
import { resourceVariables } from './resources.ts'
import { localDisk, makeDataDir, removeAbandoned, removeDataDir } from './scratch.ts'
import { timesOf } from './times.ts'

const { env } = process
const text = { type: 'string', default: '' } as const
const { values } = parseArgs({ options: { folder: text, minutes: text, gpus: text, 'kill-wait': text, scratch: text } })
const id = env['SLURM_JOB_ID'] ?? ''
const gpus = Number(values.gpus)

/** The site or --time-min may have shortened the limit. SLURM_JOB_END_TIME exists since Slurm 23.02. */
async function leftMs(): Promise<number> {
  const options = { variables: { SLURM_TIME_FORMAT: '%s' }, signal: AbortSignal.timeout(15 * SECOND_MS) }
  const end =
    env['SLURM_JOB_END_TIME'] ?? (await slurm('squeue', ['-h', '-j', id, '-o', '%e'], options).catch(() => ''))
  return (Number(end) * SECOND_MS || performance.timeOrigin + Number(values.minutes) * MINUTE_MS) - Date.now()
}

async function provide(stop: AbortSignal): Promise<number> {
  const hasOnlyAmdGpus = existsSync('/dev/kfd') && !existsSync('/dev/nvidiactl')
  const resources = resourceVariables(env, gpus, { memoryMib: totalmem() / 2 ** 20, hasOnlyAmdGpus })
  const readyFile = new Allocations(values.folder).readyFile(id)
  // A requeued job keeps its ID.
  await rm(readyFile, { force: true })
  const disk = localDisk(values.scratch, env)
  env['TMPDIR'] = disk
  await removeAbandoned(disk)
  const times = timesOf(await leftMs(), Number(values['kill-wait']))
  const code = await sharedCode(values.folder)
  const dataDir = await makeDataDir(disk)
  const settings = {
    SWARM_NAME: `${env['SWARM_NAME']?.slice(0, 31 - id.length)}-${id}`,
    SWARM_LISTEN: '/ip4/0.0.0.0/tcp/0',
    SWARM_FOR: formatDuration(times.for),
    [FIRST_START]: String(Date.now()),
    SWARM_SHUTDOWN_TIMEOUT: formatDuration(times.shutdownTimeout),
    // Environments stay on the local disk, because their locks do not work across hosts.
    SWARM_ENVIRONMENTS_DIR: join(dataDir, 'environments', 'layers'),
    [GIVEN_COPY]: code,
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
// A full home directory must not stop the provider.
process.stderr.on('error', () => {}).write(`${STARTED}\n`)
try {
  process.exitCode = await provide(stopping.signal)
  if (process.exitCode === 0) process.stderr.write(`${LEFT}\n`)
} catch (error) {
  process.stderr.write(`error: ${(error as Error).message}\n`)
  process.exitCode = 1
}
