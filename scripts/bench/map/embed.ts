/**
 * Embeds 5,000 texts with a real Hugging Face model, on providers with one core each. Compares a map on two providers,
 * a map on one, and GNU parallel over ssh on the same two. The packages and the model are already cached in every case.
 */
import { type ChildProcess } from 'node:child_process'
import { once } from 'node:events'
import { existsSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { execa } from 'execa'
import { responseJson } from '../../../node/app/http/client.ts'
import { hubUnavailableReason } from '../../../node/files/models/_public-hub.ts'
import { unavailableReason } from '../../../node/machine/privileged/_lab.ts'
import { fetchModel, HUB_ENV, type Python, pythonWith, startHubs } from '../../../testnet/examples/serve/hub.ts'
import type { NodePlan } from '../../../testnet/local/plan.ts'
import { cliMain, inNamespace, testnetEnvironment } from '../../../testnet/local/process.ts'
import type { Bench } from '../bench.ts'
import { type BenchTestnet, startBenchTestnet, waitForSpareNetworks } from '../bench-testnet.ts'
import { sshCommand, SSHD, startSshServers } from '../ssh.ts'

const TWO_OVER_ONE_PROVIDER_METRIC = 'map_two_over_one_provider'
const OVER_GNU_PARALLEL_METRIC = 'map_over_gnu_parallel'
const OVER_EVEN_SPLIT_METRIC = 'map_over_halves_by_hand'
const MODEL = 'sentence-transformers/all-MiniLM-L6-v2'
const EXAMPLE = fileURLToPath(new URL('../../../testnet/examples/embed/', import.meta.url))
const PYTHON_PACKAGE = fileURLToPath(new URL('../../../node/python/', import.meta.url))
const DOCS = fileURLToPath(new URL('../../../docs/performance.md', import.meta.url))
const TEXTS = 5000
const WORDS = 30
/** Texts per piece. */
const CHUNK = 125
const COMMAND_TIMEOUT_MS = 900_000
/** Sized for one embedding of 384 numbers per text. */
const MAX_OUTPUT_BYTES = TEXTS * 16_384

/** Generates distinct texts from the words in `DOCS`, one per line. */
function generateTexts(): string {
  const words = readFileSync(DOCS, 'utf8').match(/\w+/g) ?? []
  const textAt = (start: number): string =>
    Array.from({ length: WORDS }, (_, at) => words[(start * 13 + at * (1 + (start % 5))) % words.length]).join(' ')
  return Array.from({ length: TEXTS }, (_, at) => `${at} ${textAt(at)}\n`).join('')
}

class EmbedFixture {
  readonly net: BenchTestnet
  readonly #processes: ChildProcess[] = []
  readonly #model: string
  readonly #input: string
  readonly #python: Python
  #mapCount = 0

  constructor(net: BenchTestnet, model: string, python: Python) {
    this.net = net
    this.#model = model
    this.#python = python
    this.#input = join(net.folder, 'texts.txt')
    writeFileSync(this.#input, generateTexts())
  }

  /** Starts a mock Hugging Face hub for each node, and an SSH server on each provider. */
  async start(): Promise<void> {
    this.#processes.push(...(await startHubs(this.net.testnet.nodes, MODEL, this.#model)))
    await startSshServers(this.net, this.#processes)
  }

  async #runOnRequester(argv: string[], env: Record<string, string> = {}, inputFile = '/dev/null'): Promise<string> {
    const [file = '', ...args] = inNamespace(this.net.requester.namespace, argv)
    const { stdout } = await execa(file, args, {
      cwd: EXAMPLE,
      env,
      inputFile,
      maxBuffer: MAX_OUTPUT_BYTES,
      timeout: COMMAND_TIMEOUT_MS
    })
    return stdout
  }

  /** The seconds from starting a command until it has returned all embeddings. */
  async #timed(command: () => Promise<string>): Promise<number> {
    await waitForSpareNetworks(this.net)
    const startedAt = performance.now()
    const vectors = (await command()).trimEnd().split('\n')
    const tookS = (performance.now() - startedAt) / 1000
    if (vectors.length !== TEXTS) throw new Error(`received ${vectors.length} embeddings for ${TEXTS} texts`)
    return tookS
  }

  /** Times `swarm map`, in seconds. */
  async map(): Promise<number> {
    const flags = ['--chunk', String(CHUNK), '--cpus', '1', '--memory', '1500MB', '--requirements', 'requirements.txt']
    const name = `embed-${++this.#mapCount}`
    const data = ['--data', `model=hf:${MODEL}`, '--name', name, '--output', join(this.net.folder, name)]
    const argv = [process.execPath, cliMain, 'map', this.#input, ...flags, ...data, '--', 'python', 'embed.py']
    return await this.#timed(async () => await this.#runOnRequester(argv, testnetEnvironment(this.net.requester.env)))
  }

  /**
   * Times GNU parallel, which restarts the program for each piece.
   * @param lines the number of lines per piece
   */
  async parallel(lines: number): Promise<number> {
    const { executable, env } = this.#python
    const variables = {
      ...env,
      PYTHONPATH: `${env['PYTHONPATH']}:${PYTHON_PACKAGE}`,
      MODEL: this.#model,
      OMP_NUM_THREADS: '1'
    }
    const program = ['env', ...Object.entries(variables).map(([name, value]) => `${name}=${value}`), executable]
    const hosts = this.net.providers.map(({ address }) => `1/root@${address}`).join(',')
    const flags = ['--pipe', '-N', String(lines), '--keep-order', '--will-cite']
    const argv = ['parallel', ...flags, '--ssh', sshCommand(this.net).join(' '), '--sshlogin', hosts]
    const command = [...argv, [...program, join(EXAMPLE, 'embed.py')].join(' ')]
    return await this.#timed(async () => await this.#runOnRequester(command, {}, this.#input))
  }

  /** Pauses or resumes a provider. */
  async pause(node: NodePlan, isPaused: boolean): Promise<void> {
    const { provider } = this.net.testnet.client(node)
    await responseJson(isPaused ? provider.pause.$post({ json: {} }) : provider.resume.$post())
  }

  async down(): Promise<void> {
    for (const child of this.#processes) child.kill()
    await Promise.all(
      this.#processes.map(async (child) => child.exitCode ?? child.signalCode ?? (await once(child, 'exit')))
    )
    await this.net.down()
  }
}

export const bench: Bench = {
  measurements: [
    { name: TWO_OVER_ONE_PROVIDER_METRIC, unit: 'x', goal: 0.6, better: 'less' },
    { name: OVER_GNU_PARALLEL_METRIC, unit: 'x', goal: 1, better: 'less' },
    { name: OVER_EVEN_SPLIT_METRIC, unit: 'x', goal: 1.2, better: 'less' }
  ],
  async missing() {
    for (const [program, file] of [
      ['openssh-server', SSHD],
      ['parallel', '/usr/bin/parallel']
    ] as const)
      if (!existsSync(file)) return `install ${program}`
    return (await unavailableReason()) || (await hubUnavailableReason(MODEL)).trim() || undefined
  },
  async run(report) {
    const python = await pythonWith(join(EXAMPLE, 'requirements.txt'), report)
    const net = await startBenchTestnet({ providers: 2, cpus: 1, memoryMib: 2048, env: () => HUB_ENV })
    const model = join(net.folder, 'model')
    const fixture = new EmbedFixture(net, model, python)
    try {
      await fetchModel(MODEL, model)
      await fixture.start()
      report(`the first map, which also downloads the model, took ${(await fixture.map()).toFixed(1)} s`)
      const [, second] = net.providers
      if (second === undefined) throw new Error('there is no second provider')
      const twoProvidersS = await fixture.map()
      const parallel = await fixture.parallel(CHUNK)
      // The ideal split for two equal machines: each gets half of the texts and loads the model once.
      const halvesS = await fixture.parallel(TEXTS / 2)
      await fixture.pause(second, true)
      const oneProviderS = await fixture.map()
      await fixture.pause(second, false)
      report(
        `two providers ${twoProvidersS.toFixed(1)} s, one provider ${oneProviderS.toFixed(1)} s, GNU parallel on two ${parallel.toFixed(1)} s, with the input split in half ${halvesS.toFixed(1)} s`
      )
      return {
        [TWO_OVER_ONE_PROVIDER_METRIC]: [twoProvidersS / oneProviderS],
        [OVER_GNU_PARALLEL_METRIC]: [twoProvidersS / parallel],
        [OVER_EVEN_SPLIT_METRIC]: [twoProvidersS / halvesS]
      }
    } finally {
      await fixture.down()
    }
  }
}
