/** Follows pages of the manual on a testnet: saves their files, types their commands, and compares the output. */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import ava, { type ExecutionContext } from 'ava'
import { whyNoCompiler } from '../../node/lease/gpus/_cuda.ts'
import { GpuMachine } from '../../testnet/local/_gpu-machine.ts'
import { TIMEOUT_MS } from '../../testnet/local/_running.ts'
import { NEEDS, Stage } from '../../testnet/local/_stage.ts'
import type { TestnetOptions } from '../../testnet/local/plan.ts'
import { ROOT } from '../root.ts'
import { Terminal } from './_terminal.ts'
import { missingLines, questionsIn, stepsOf } from './transcript.ts'

export interface Network extends Pick<TestnetOptions, 'cpus' | 'memoryMib' | 'prepare' | 'homes'> {
  /** Default: anna. */
  providers?: string[]
  /** Default: laptop. */
  requesters?: string[]
  /** Gives each provider a simulated RTX 4090. Default: false. */
  hasGpus?: boolean
  /** The first requester is a friend of each provider. Default: true. */
  areFriends?: boolean
  /** More settings of the node with this name. */
  env?: (name: string) => Record<string, string>
  /** Why the pages cannot run on this machine, or ''. */
  missing?: string
}

export interface Reader {
  t: ExecutionContext
  stage: Stage
  /** The terminal of a node, by default the reader's own. */
  at: (machine?: string) => Terminal
  /** Everything that the page's commands have printed so far. */
  printed: string
}

export interface PageOptions {
  /** The reader's own node, which has the plain prompt `$`. Default: the first requester. */
  machine?: string
  /** Makes what the page takes for granted, such as the reader's own `train.py`. */
  prepare?: (reader: Reader) => Promise<unknown> | void
  /** Runs before each command that contains the key: waits as a person would, or causes the fault that the page describes. */
  before?: Record<string, (reader: Reader) => Promise<unknown> | void>
  /** Parts of commands and files that have to differ here, such as the name of a large model. */
  replace?: Record<string, string | ((reader: Reader) => string)>
  /** The page is about which provider gets a job. Otherwise they may swap roles. */
  namesProviders?: boolean
  /** Types the commands in a pseudo-terminal. The page must then show every question, with its answer. */
  showsQuestions?: boolean
  /** Checks what the page does not show, or undoes what it has changed. */
  after?: (reader: Reader) => Promise<unknown> | void
}

/** A word such as `swarm-friend-…` or a job id, which the reader copies from earlier output. */
const COPIED = /\b([a-z][a-z-]*-)(…|[0-9a-f]{16}\b)/g

function withCopies(command: string, printed: string): string {
  return command.replaceAll(COPIED, (shown, prefix: string) => {
    return printed.match(new RegExp(`\\b${prefix}[\\w-]{16,}`, 'g'))?.at(-1) ?? shown
  })
}

async function follow(page: string, options: PageOptions, reader: Reader, alike: string[]): Promise<void> {
  const { t, at } = reader
  const { before = {}, replace = {} } = options
  const markdown = readFileSync(join(ROOT, page), 'utf8')
  for (const part of Object.keys({ ...before, ...replace })) t.true(markdown.includes(part), `${page} has ${part}`)
  const adapt = (text: string): string =>
    Object.entries(replace).reduce(
      (adapted, [shown, here]) => adapted.replaceAll(shown, () => (typeof here === 'string' ? here : here(reader))),
      text
    )
  const problems: string[] = []
  await options.prepare?.(reader)
  for (const step of stepsOf(markdown)) {
    if ('file' in step) {
      at().save(step.file, adapt(step.text))
      continue
    }
    for (const [part, act] of Object.entries(before)) if (step.command.includes(part)) await act(reader)
    const shown = questionsIn(step.output)
    const replies = shown.map(([question, answer]): [string, string] => [question, `${answer}\n`])
    const command = withCopies(adapt(step.command), reader.printed)
    const { code, output } = await at(step.machine).type(command, options.showsQuestions ? replies : undefined)
    const unshown = options.showsQuestions ? questionsIn(output).slice(shown.length) : []
    problems.push(...unshown.map(([question]) => `${step.command}: also asked: ${question}`))
    reader.printed += output
    const missing = missingLines(step.output, output, alike)
    if (code !== step.exitCode) problems.push(`${step.command}: exited with ${code}`)
    problems.push(...missing.map((line) => `${step.command}: did not print: ${line}`))
    if (code !== step.exitCode || missing.length > 0 || process.env['SHOW_OUTPUT'] !== undefined)
      t.log(`${step.machine}$ ${step.command}\n${output}`)
  }
  t.deepEqual(problems, [])
  await options.after?.(reader)
}

/** Points a terminal at a new data directory, because the other pages need the testnet's node as it is. */
export async function useNewNode({ t, at }: Reader, machine: string): Promise<void> {
  await at(machine).run(`unset SWARM_NETWORK SWARM_ALLOW SWARM_BOOTSTRAP
    export SWARM_DATA_DIR=~/data SWARM_LISTEN=/ip4/0.0.0.0/tcp/4102 SWARM_MESH_PORTS=51900-51909`)
  t.teardown(async () => void (await at(machine).type('swarm stop --force')))
}

/** Replaces the nodes of these machines by new installations, whose names and networks nobody has set. */
export async function reinstall({ stage: { testnet }, at }: Reader, machines: readonly string[]): Promise<void> {
  for (const machine of machines) {
    await testnet.stop(at(machine).node)
    await testnet.replaceNode(at(machine).node)
    await at(machine).run('unset SWARM_NAME SWARM_NETWORK SWARM_ALLOW SWARM_ONLY')
  }
}

async function befriend(stage: Stage, names: string[]): Promise<void> {
  for (const provider of stage.providers) {
    const invited = await stage.swarm(provider, 'invite', names[stage.requester.index] ?? '')
    const joined = await stage.swarm(stage.requester, 'join', /swarm-friend-\w+/.exec(invited.stdout)?.[0] ?? '')
    if (joined.code !== 0) throw new Error(`${invited.stderr}\n${joined.stderr}`)
  }
}

/** Starts one testnet for a test file. Returns the function that declares the test of a page, by its path from the root. */
export function pagesOn(network: Network = {}): (page: string, options?: PageOptions) => void {
  const { providers = ['anna'], requesters = ['laptop'], hasGpus = false, areFriends = true, env, ...rest } = network
  const names = [...providers, ...requesters]
  const missing = `${network.missing ?? ''}${hasGpus ? whyNoCompiler() : ''}`
  const canRun = missing === '' && !NEEDS.includes(':')
  const gpus: GpuMachine[] = []
  let stage: Stage

  ava.serial.before(async () => {
    if (!canRun) return
    if (hasGpus) for (const _ of providers) gpus.push(await GpuMachine.start())
    stage = await Stage.up({
      ...(hasGpus && { cpus: 2, memoryMib: 4096 }),
      ...rest,
      providers: providers.length,
      requesters: requesters.length,
      main: (index) => gpus[index]?.main,
      env: (index) => {
        const name = names[index] ?? `relay-${index}`
        const gpu = gpus[index] && { ...gpus[index].env, SWARM_CPU_UNIT_CORES: '1', SWARM_PACKAGE_INDEXES: ',' }
        return { SWARM_NAME: name, ...gpu, ...env?.(name) }
      }
    })
    for (const node of stage.providers.slice(0, gpus.length))
      await stage.event(node, ({ event }) => event === 'gpu:passed', 'the test of the GPU')
    if (areFriends) await befriend(stage, names)
  })
  ava.after.always(async () => {
    await (stage as Stage | undefined)?.down()
    for (const gpu of gpus) await gpu.stop()
  })

  return (page, options = {}) => {
    const test = canRun ? ava.serial : ava.serial.skip
    test(`${NEEDS}${missing} ${page} works as printed`, async (t) => {
      t.timeout(3 * TIMEOUT_MS)
      const terminals = new Map(names.map((name, index) => [name, new Terminal(stage.testnet.node(index), stage.dir)]))
      t.teardown(async () => {
        for (const terminal of terminals.values()) terminal.close()
        await stage.cleanUp()
      })
      const at = (machine?: string): Terminal => {
        const terminal = terminals.get(machine || (options.machine ?? requesters[0] ?? ''))
        if (terminal === undefined) throw new Error(`no machine '${machine}': the testnet has ${names.join(', ')}`)
        return terminal
      }
      await follow(page, options, { t, stage, at, printed: '' }, options.namesProviders ? [] : providers)
    })
  }
}
