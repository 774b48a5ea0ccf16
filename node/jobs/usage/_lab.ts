/** A managed network with GPUs, for tests of its usage report. */
import { setTimeout as delay } from 'node:timers/promises'
import type { ExecutionContext } from 'ava'
import { swarmVersion } from '../../core/installation.ts'
import { until } from '../../network/p2p/_net.ts'
import { areConnected, foundLab } from '../members/_lab.ts'
import type { SwarmNode } from '../node.ts'
import { needs, type Stage, TestNetwork, unit } from '../running/_network.ts'

const GPU = { ...unit, model: 'rtx4090', vramMib: 24_564, memoryGb: 24 }
const SETTINGS = {
  units: [
    { ...GPU, unit: 'GPU-0' },
    { ...GPU, unit: 'GPU-1' }
  ],
  diskMib: 10_000,
  versions: { swarm: swarmVersion(), ray: '2.60.0', python: '3.11', arch: 'x64' }
}
const SHORT_JOB_MS = 200

interface Shape {
  /** On each provider. */
  gpus?: number
}

/** Anna is the admin, and has no GPUs. */
export async function gpuLab(t: ExecutionContext) {
  t.timeout(300_000)
  const release = Promise.withResolvers<number>()
  const program: Stage['program'] = async (print, env) => {
    await print('started')
    return env['HOLD'] === undefined ? await delay(SHORT_JOB_MS, 0) : await release.promise
  }
  const network = await TestNetwork.create(t, { program }, { stateMachine: { terms: { renewEveryMs: 500 } } })
  const lab = await foundLab(network)

  const stop = async (name: string): Promise<void> => {
    await network.nodes.get(name)?.close()
    network.nodes.delete(name)
  }
  const startWithGpus = async (name: string, flags?: Record<string, string>): Promise<SwarmNode> => {
    const node = await network.start(name, 'provider', { settings: SETTINGS }, flags)
    await until(() => areConnected(node, lab.admin), `${name} is connected`)
    return node
  }
  const submit = async (from: SwarmNode, on: SwarmNode[], shape: Shape, env: Record<string, string>) => {
    const { gpus: count = 1 } = shape
    const gpus = count === 0 ? undefined : { models: [], minMemoryGb: 0, maxMemoryGb: 0, count }
    const only = on.map(({ peer }) => peer).join()
    const fields = { needs: { ...needs, nodes: on.length, gpus }, only, env }
    const submission = await network.submission(undefined, fields)
    return (await from.submit({ ...submission, output: `${network.dir}/${crypto.randomUUID()}` })).job
  }
  return {
    ...lab,
    network,
    stop,
    startWithGpus,
    /** Ends the programs of `hold`. */
    release: () => release.resolve(0),
    async addProvider(person: string, name: string, flags?: Record<string, string>): Promise<SwarmNode> {
      await lab.join(person, 'requester', name)
      await stop(name)
      return await startWithGpus(name, flags)
    },
    /** Runs a short job until its providers have its receipts. */
    async run(from: SwarmNode, on: SwarmNode[], shape: Shape = {}): Promise<void> {
      const job = await submit(from, on, shape, {})
      t.like((await from.wait(job)).outcome, { cause: 'succeeded' })
      for (const provider of on) await eventOf(provider, job, 'receipt:countersigned')
    },
    /** Starts a job that keeps running. */
    async hold(from: SwarmNode, on: SwarmNode, shape: Shape = {}): Promise<string> {
      const job = await submit(from, [on], shape, { HOLD: '1' })
      await eventOf(on, job, 'program:running')
      return job
    }
  }
}

export async function eventOf(node: SwarmNode, job: string, name: string): Promise<void> {
  for await (const { event } of node.events({ job, sinceAt: 0 })) if (event === name) return
}
