/**
 * 5,000 texts become vectors by a real model of the hub, on providers of one core each: with two of them, with one, and with
 * GNU parallel over ssh on the same two. All of them have the packages and the model.
 */
import { type ChildProcess } from 'node:child_process'
import { once } from 'node:events'
import { existsSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { execa } from 'execa'
import { answer } from '../../../node/app/http/client.ts'
import { whyAway } from '../../../node/files/models/_public-hub.ts'
import { whyNot } from '../../../node/machine/privileged/_lab.ts'
import { fetchModel, HUB_ENV, type Python, pythonWith, startHubs } from '../../../testnet/examples/serve/hub.ts'
import type { NodePlan } from '../../../testnet/local/plan.ts'
import { cliMain, inNamespace, testnetEnvironment } from '../../../testnet/local/process.ts'
import type { Bench } from '../bench.ts'
import { type BenchTestnet, startBenchTestnet, waitForSpareNetworks } from '../bench-testnet.ts'
import { sshCommand, SSHD, startSshServers } from '../ssh.ts'

const TWO_OVER_ONE = 'map_two_over_one_provider'
const OVER_PARALLEL = 'map_over_gnu_parallel'
const OVER_HALVES = 'map_over_halves_by_hand'
const MODEL = 'sentence-transformers/all-MiniLM-L6-v2'
const EXAMPLE = fileURLToPath(new URL('../../../testnet/examples/embed/', import.meta.url))
const PYTHON_PACKAGE = fileURLToPath(new URL('../../../node/python/', import.meta.url))
const DOCS = fileURLToPath(new URL('../../../docs/performance.md', import.meta.url))
const TEXTS = 5000
const WORDS = 30
/** Texts in a piece. */
const CHUNK = 125
const COMMAND_MS = 900_000
/** A vector has 384 numbers. */
const MAX_OUTPUT_BYTES = TEXTS * 16_384

/** Texts of this manual's words, no two of them the same. */
function texts(): string {
  const words = readFileSync(DOCS, 'utf8').match(/\w+/g) ?? []
  const textAt = (start: number): string =>
    Array.from({ length: WORDS }, (_, at) => words[(start * 13 + at * (1 + (start % 5))) % words.length]).join(' ')
  return Array.from({ length: TEXTS }, (_, at) => `${at} ${textAt(at)}\n`).join('')
}

class EmbedWorld {
  readonly net: BenchTestnet
  readonly #processes: ChildProcess[] = []
  readonly #model: string
  readonly #input: string
  readonly #python: Python
  #maps = 0

  constructor(net: BenchTestnet, model: string, python: Python) {
    this.net = net
    this.#model = model
    this.#python = python
    this.#input = join(net.folder, 'texts.txt')
    writeFileSync(this.#input, texts())
  }

  /** Starts a hub for each node, and an SSH server on each provider. */
  async start(): Promise<void> {
    this.#processes.push(...(await startHubs(this.net.testnet.nodes, MODEL, this.#model)))
    await startSshServers(this.net, this.#processes)
  }

  async #inRequester(argv: string[], env: Record<string, string> = {}, inputFile = '/dev/null'): Promise<string> {
    const [file = '', ...args] = inNamespace(this.net.requester.namespace, argv)
    const { stdout } = await execa(file, args, {
      cwd: EXAMPLE,
      env,
      inputFile,
      maxBuffer: MAX_OUTPUT_BYTES,
      timeout: COMMAND_MS
    })
    return stdout
  }

  /** Seconds from the command to all vectors. */
  async #timed(command: () => Promise<string>): Promise<number> {
    await waitForSpareNetworks(this.net)
    const startedAt = performance.now()
    const vectors = (await command()).trimEnd().split('\n')
    const tookS = (performance.now() - startedAt) / 1000
    if (vectors.length !== TEXTS) throw new Error(`received ${vectors.length} embeddings for ${TEXTS} texts`)
    return tookS
  }

  async map(): Promise<number> {
    const flags = ['--chunk', String(CHUNK), '--cpus', '1', '--memory', '1500MB', '--requirements', 'requirements.txt']
    const name = `embed-${++this.#maps}`
    const data = ['--data', `model=hf:${MODEL}`, '--name', name, '--output', join(this.net.folder, name)]
    const argv = [process.execPath, cliMain, 'map', this.#input, ...flags, ...data, '--', 'python', 'embed.py']
    return await this.#timed(async () => await this.#inRequester(argv, testnetEnvironment(this.net.requester.env)))
  }

  /** GNU parallel starts the program for each piece. @param lines of a piece */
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
    return await this.#timed(async () => await this.#inRequester(command, {}, this.#input))
  }

  /** Has a provider take no jobs, or take them again. */
  async pause(node: NodePlan, isPaused: boolean): Promise<void> {
    const { provider } = this.net.testnet.client(node)
    await answer(isPaused ? provider.pause.$post({ json: {} }) : provider.resume.$post())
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
    { name: TWO_OVER_ONE, unit: 'x', goal: 0.6, better: 'less' },
    { name: OVER_PARALLEL, unit: 'x', goal: 1, better: 'less' },
    { name: OVER_HALVES, unit: 'x', goal: 1.2, better: 'less' }
  ],
  async missing() {
    for (const [program, file] of [
      ['openssh-server', SSHD],
      ['parallel', '/usr/bin/parallel']
    ] as const)
      if (!existsSync(file)) return `install ${program}`
    return (await whyNot()) || (await whyAway(MODEL)).trim() || undefined
  },
  async run(report) {
    const python = await pythonWith(join(EXAMPLE, 'requirements.txt'), report)
    const net = await startBenchTestnet({ providers: 2, cpus: 1, memoryMib: 2048, env: () => HUB_ENV })
    const model = join(net.folder, 'model')
    const world = new EmbedWorld(net, model, python)
    try {
      await fetchModel(MODEL, model)
      await world.start()
      report(`the first map, which also downloads the model, took ${(await world.map()).toFixed(1)} s`)
      const [, second] = net.providers
      if (second === undefined) throw new Error('there is no second provider')
      const two = await world.map()
      const parallel = await world.parallel(CHUNK)
      // Each machine loads the model once. Nobody could divide the texts better between two equal ones.
      const halves = await world.parallel(TEXTS / 2)
      await world.pause(second, true)
      const one = await world.map()
      await world.pause(second, false)
      report(
        `two providers ${two.toFixed(1)} s, one provider ${one.toFixed(1)} s, GNU parallel on two ${parallel.toFixed(1)} s, with the input split in half ${halves.toFixed(1)} s`
      )
      return { [TWO_OVER_ONE]: [two / one], [OVER_PARALLEL]: [two / parallel], [OVER_HALVES]: [two / halves] }
    } finally {
      await world.down()
    }
  }
}
