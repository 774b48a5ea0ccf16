/**
 * `train_recovery_s`, `train_recovery_worst_s`: how fast Ray Train recovers from the loss of a provider. The
 * `ray-train` example runs on two members, with checkpoints in the run's storage. The non-lead member is killed, and
 * the time is measured until the next new epoch ends. Each kill uses a separate run, and the provider is restarted in
 * between. An epoch is reported to the requester only after its checkpoint is stored safely, so a run that repeats a
 * reported epoch has lost a checkpoint, and the benchmark fails.
 */
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { findEnvironment } from '../../../node/lease/environment/environment.ts'
import { responseJson } from '../../../node/app/http/client.ts'
import { unavailableReason } from '../../../node/machine/privileged/_lab.ts'
import { runSwarm } from '../../../testnet/examples/runner/command.ts'
import { buildEnvironment } from '../../../testnet/examples/runner/environment.ts'
import { ExampleNetwork } from '../../../testnet/examples/runner/network.ts'
import type { NodePlan } from '../../../testnet/local/plan.ts'
import { Testnet } from '../../../testnet/local/testnet.ts'
import { ROOT } from '../../root.ts'
import type { Bench } from '../bench.ts'

const KILLS = 5
const MEMORY_MIB = 3000
/** The provider is killed after this epoch. */
const KILL_AFTER_EPOCH = 4
const RUN_TIMEOUT_MS = 300_000
const EXAMPLE = join(ROOT, 'testnet', 'examples', 'ray-train')
/** More epochs than any run reaches. */
const EPOCHS = '100000'

export const bench: Bench = {
  measurements: [
    { name: 'train_recovery_s', unit: 's', goal: 20, better: 'less' },
    { name: 'train_recovery_worst_s', unit: 's', goal: 30, better: 'less', pick: (runs) => Math.max(...runs) }
  ],
  missing: async () => {
    if ((await findEnvironment()) === undefined) return 'the managed Python environment: npm run setup'
    return (await unavailableReason()) || undefined
  },
  run: async (report) => {
    await buildEnvironment(join(EXAMPLE, 'requirements.txt'), report)
    const dir = mkdtempSync(join(tmpdir(), 'swarm-bench-'))
    const testnet = await Testnet.up({
      dir: join(dir, 'net'),
      providers: 2,
      requesters: 1,
      seed: 1,
      memoryMib: MEMORY_MIB
    })
    try {
      const network = new ExampleNetwork(testnet, EXAMPLE, dir)
      const runs: number[] = []
      for (let kill = 1; kill <= KILLS; kill++) {
        await network.rememberPeers()
        const { seconds, lost } = await measureRecovery(network, join(dir, `out-${kill}`))
        runs.push(seconds)
        report(`kill ${kill} of ${KILLS}: next epoch after ${seconds.toFixed(1)} s`)
        await testnet.start(lost)
      }
      return { train_recovery_s: runs, train_recovery_worst_s: runs }
    } finally {
      await testnet.down()
      rmSync(dir, { recursive: true, force: true })
    }
  }
}

/** Runs the example once, kills a provider, and measures the time until the next new epoch. */
async function measureRecovery(network: ExampleNetwork, output: string): Promise<{ seconds: number; lost: NodePlan }> {
  const abortController = new AbortController()
  const watcher = new RecoveryWatcher(network)
  const flags = ['--nodes', '2', '--min-nodes', '1', '--cpus', '1', '--memory', '2GB', '--env', 'EPOCHS']
  const files = ['--requirements', 'requirements.txt', '--output', output]
  const ended = runSwarm({
    node: network.requester,
    args: ['run', ...flags, ...files, '--', 'python', 'train.py'],
    cwd: EXAMPLE,
    env: { EPOCHS },
    timeoutMs: RUN_TIMEOUT_MS,
    onLine: (line) => watcher.onLine(line),
    signal: abortController.signal
  })
  try {
    const failed = ended.then(({ stderr }) => {
      throw new Error(`the run ended early:\n${stderr.slice(-2000)}`)
    })
    return await Promise.race([watcher.recovered.promise, failed])
  } finally {
    abortController.abort()
    await ended
    await stopJob(network, watcher.job)
  }
}

/**
 * Reads a run's output, kills a provider after epoch `KILL_AFTER_EPOCH`, and resolves `recovered` at the next new
 * epoch.
 */
class RecoveryWatcher {
  readonly recovered = Promise.withResolvers<{ seconds: number; lost: NodePlan }>()
  job = ''
  readonly #network: ExampleNetwork
  #lastEpoch = -1
  /** When which provider was killed, the last epoch printed by then, and the last epoch reported to the requester. */
  #killed: { atMs: number; lost: NodePlan; last: number; reported: number } | undefined
  #isKilling = false

  constructor(network: ExampleNetwork) {
    this.#network = network
    this.recovered.promise.catch(() => {})
  }

  onLine(line: string): void {
    this.job ||= /\bj-[0-9a-f]{16}\b/.exec(line)?.[0] ?? ''
    const [, epochText = '', workersText = ''] = /epoch (\d+) .* (\d+) workers/.exec(line) ?? []
    if (epochText === '') return
    const epoch = Number(epochText)
    const workers = Number(workersText)
    if (this.#killed !== undefined) this.#onEpochAfterKill(epoch, workers)
    else if (epoch >= KILL_AFTER_EPOCH && workers === 2 && !this.#isKilling) void this.#kill()
    this.#lastEpoch = Math.max(this.#lastEpoch, epoch)
  }

  async #kill(): Promise<void> {
    this.#isKilling = true
    try {
      const view = await this.#network.view(this.job)
      const lost = this.#network.member(view, 'other')
      const atMs = performance.now()
      await this.#network.testnet.kill(lost)
      // The checkpoints of all epochs reported so far must survive.
      const { progress } = await this.#network.view(this.job)
      this.#killed = { atMs, lost, last: this.#lastEpoch, reported: progress?.step ?? -1 }
    } catch (error) {
      this.recovered.reject(error)
    }
  }

  #onEpochAfterKill(epoch: number, workers: number): void {
    const { atMs, lost, last, reported } = this.#killed ?? {
      atMs: 0,
      lost: this.#network.requester,
      last: 0,
      reported: 0
    }
    if (workers === 1 && epoch <= reported)
      this.recovered.reject(new Error(`epoch ${epoch} was repeated, although epoch ${reported} had been reported`))
    if (workers === 1 && epoch > last) this.recovered.resolve({ seconds: (performance.now() - atMs) / 1000, lost })
  }
}

async function stopJob(network: ExampleNetwork, job: string): Promise<void> {
  if (job === '') return
  const param = { job }
  const { phase } = await network.view(job)
  if (phase !== 'ended') await responseJson(network.client.jobs[':job'].stop.$post({ param })).catch(() => {})
  await responseJson(network.client.jobs[':job'].wait.$get({ param, query: { until: 'ended' } }))
}
