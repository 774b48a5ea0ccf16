/**
 * Each workload is queued behind a busy provider, and the laptop stops. Then the deputy's host crashes, and later the
 * provider. All rows share that night. `TEST_ROWS='map|study'` runs only the rows whose titles match.
 */
import { hash } from 'node:crypto'
import { globSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import ava from 'ava'
import { stringify } from 'yaml'
import { NodeWork } from '../../node/app/deputy/work.ts'
import { type ApiClient, apiClient, responseJson } from '../../node/app/http/client.ts'
import { isAlive, socketPath } from '../../node/app/http/socket.ts'
import type { DeputyView } from '../../node/deputies/own/schema.ts'
import { DOWNLOAD_MS } from '../../node/lease/environment/_downloads.ts'
import { identifyProcess } from '../../node/machine/privileged/host/process-table.ts'
import { deputyDataDir } from '../deputies/_data-dir.ts'
import { eventLines } from '../local/history.ts'
import { killProcess, until } from '../local/process.ts'
import { type ExecResult, run } from '../rootless/command.ts'
import type { TestMachine } from '../rootless/machine.ts'
import { PROGRAM, type Row, ROWS } from './_deputy-rows.ts'
import { Gates } from './_gates.ts'
import { Network } from './_network.ts'
import { canRun, NEEDS, test } from './_test.ts'
import { EXAMPLES, FILE } from './_workloads.ts'

const KILLED = 'full'
const SPARE = 'partner'
const TIMEOUT_MS = 180_000
const POLL_MS = 250
const FEW_EXAMPLES = '{"prompt": "0123", "completion": "3210"}\n'.repeat(16)

const rows = ROWS.filter(({ title }) => new RegExp(process.env['TEST_ROWS'] ?? '').test(title))
const gated = rows.filter(({ runs }) => runs.length > 0)
const interrupted = rows.filter(({ runs }) => runs.includes('second'))

let network: Network
let gates: Gates
const submitted = new Map<Row, ExecResult>()

if (canRun) {
  ava.before(async (t) => {
    t.timeout(DOWNLOAD_MS)
    network = new Network()
    const hasTuning = rows.length > gated.length
    // A job on two nodes needs the same two providers.
    await network.up([
      { workload: 'per-node', sandbox: 'full' },
      { workload: hasTuning ? 'fine-tuning' : 'job', sandbox: 'full' }
    ])
    gates = new Gates(await Promise.all([KILLED, SPARE].map(async (name) => (await statusOf(name)).peer)))
    await network.machine(SPARE).ok('provider', 'pause')
    await runUndisturbed()
    await passNight()
  })
  ava.after.always(async () => await network.down())
}

for (const row of rows)
  test(`${NEEDS} ${row.title}`, async (t) => {
    t.timeout(DOWNLOAD_MS)
    t.regex(submitted.get(row)?.stderr ?? '', /your deputy on host manages it; you can close this machine/)
    t.true(await isUncollected(row))
    await swarm(row.name, [...row.collect, row.name])
    t.false(await isUncollected(row))
    t.not(resultsOf(row, undisturbed(row)).length, 0)
    t.deepEqual(resultsOf(row, row.name), resultsOf(row, undisturbed(row)))
    t.deepEqual(gates.runsOf(row.name), row.runs)
  })

async function runUndisturbed(): Promise<void> {
  for (const row of rows) await submit(row, undisturbed(row))
  const collectAll = async (): Promise<void> => {
    for (const row of rows) await swarm(undisturbed(row), [...row.collect, undisturbed(row)])
  }
  const opening = setInterval(() => gates.open(), POLL_MS)
  await collectAll().finally(() => clearInterval(opening))
}

async function passNight(): Promise<void> {
  const { requester: laptop } = network
  const provider = network.machine(KILLED)
  const host = await network.useDeputy()

  // Without `--memory`, the owner's job takes the whole machine.
  await provider.ok('run', '-dy', '--name=busy', '--only=mine', '--working-dir=none', '--ray=none', '--', 'sleep 3600')
  await waitFor('the provider to be busy', async () => (await statusOf(KILLED)).provider.leases.length > 0)
  for (const row of rows) submitted.set(row, await submit(row, row.name))
  await laptop.ok('stop')
  if (gated.some(({ name }) => gates.runsOf(name).length > 0)) throw new Error('the work did not have to wait')
  await provider.ok('cancel', 'busy')
  await waitFor('the first stages', () => gated.every(({ name }) => gates.isWaiting(name, 'first')))

  await crash(host)
  gates.open('first')
  await host.start()
  const restartedAt = Date.now()
  await waitFor('the deputy to return', async () => await isAlive(socketPath(deputy().dataDir)))
  await waitFor('the second stages', () => interrupted.every(({ name }) => gates.isWaiting(name, 'second')))
  await waitFor('the deputy to have the first stages', async () => await hasFirstStages(restartedAt))

  await crash(provider)
  await network.machine(SPARE).ok('provider', 'resume')
  // Only the deputy has the backup while the provider is down.
  if (rows.some(({ name }) => name === 'restart'))
    await waitFor('the restart', () => gates.runsOf('restart').length > 2)
  await provider.start()
  await waitFor('the end of all work', async () => {
    gates.open()
    return await isDeputyIdle()
  })
  await laptop.start()
}

/** Whether all that must outlast the provider has left it. */
async function hasFirstStages(backupSince: number): Promise<boolean> {
  const { maps } = await responseJson(deputy().client.maps.$get())
  const { jobs } = await responseJson(deputy().client.jobs.$get({ query: {} }))
  const hasBackup = (id: string): boolean =>
    eventLines(deputy().dataDir).some(
      ({ event, job, t }) => event === 'storage:copied' && job === id && t > backupSince
    )
  const isSafe = ({ name, job, phase }: (typeof jobs)[number]): boolean =>
    name === 'restart' ? hasBackup(job) : !['job', 'tuning'].includes(name) || phase === 'ended'
  const hasPiece = rows.every(({ name }) => name !== 'map') || maps.some(({ done }) => done > 0)
  return hasPiece && jobs.every(isSafe)
}

async function isUncollected({ name }: Row): Promise<boolean> {
  const { deputy: view } = await network.requester.json<{ deputy: DeputyView }>('deputy')
  return view.report?.uncollected.some((result) => result.name === name) === true
}

async function isDeputyIdle(): Promise<boolean> {
  return (await new NodeWork(deputy().client).list()).every(({ endedAt }) => endedAt !== undefined)
}

function deputy(): { client: ApiClient; dataDir: string } {
  const dataDir = deputyDataDir(network.dataDir(network.machine('host')))
  return { client: apiClient(socketPath(dataDir)), dataDir }
}

async function submit(row: Row, name: string): Promise<ExecResult> {
  const folder = network.folderOf(name)
  mkdirSync(folder)
  writeFileSync(join(folder, 'main.py'), PROGRAM)
  writeFileSync(join(folder, EXAMPLES), FEW_EXAMPLES)
  const [variable = '', value] = Gates.variableOf(name).split('=')
  const job = { cpus: 0.1, memory: '700MB' }
  const flags = [`--name=${name}`, `--cpus=${job.cpus}`, `--memory=${job.memory}`, `--env=${variable}=${value}`]
  if (row.file)
    writeFileSync(join(folder, FILE), stringify(row.file(name, { ...job, ray: 'none', env: { [variable]: value } })))
  const [verb = '', ...rest] = row.submit
  return await swarm(name, [verb, '--detach', '--yes', ...(row.file ? [] : flags), ...rest])
}

/** Runs a command on the laptop, in the project of this work. */
async function swarm(name: string, args: string[]): Promise<ExecResult> {
  const result = await run(network.requester.command(['env', '-C', network.folderOf(name), 'swarm', ...args]))
  if (result.code !== 0) throw new Error(`swarm ${args.join(' ')} exited with ${result.code}:\n${result.stderr}`)
  return result
}

function undisturbed({ name }: Row): string {
  return `undisturbed-${name}`
}

/** Without the files' paths, which have times and the names of providers. */
function resultsOf({ results }: Row, name: string): string[] {
  const found = globSync(join(network.folderOf(name), 'swarm-results/*', results))
  // What a killed provider returns of a retried step is kept apart.
  const files = found.filter((file) => !file.includes('.earlier-'))
  return files
    .map((file) => (file.endsWith('.txt') ? readFileSync(file, 'utf8') : hash('sha256', readFileSync(file))))
    .toSorted()
}

async function statusOf(name: string) {
  return await responseJson(network.client(network.machine(name)).status.$get())
}

async function crash(machine: TestMachine): Promise<void> {
  const process = identifyProcess((await statusOf(machine.place.name)).pid)
  if (process !== undefined) await killProcess(process)
}

async function waitFor(what: string, holds: () => boolean | Promise<boolean>): Promise<void> {
  await until(what, async () => (await holds()) || undefined, TIMEOUT_MS, POLL_MS).catch(async (cause: unknown) => {
    const { stdout, stderr } = await network.requester.swarm('ps', '--flat')
    const runs = rows.map(({ name }) => `${name}: ${gates.runsOf(name).join()}`)
    throw new Error([`still waiting for ${what}`, ...runs, stdout, stderr].join('\n'), { cause })
  })
}
