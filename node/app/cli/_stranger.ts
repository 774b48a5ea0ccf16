/** A real node with its API, in a network with one stranger. Both can run jobs. */
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import type { ExecutionContext } from 'ava'
import { Feature } from '../../../protocol/fit/features.ts'
import { OPEN_NETWORK } from '../../../protocol/network/names.ts'
import { swarmVersion } from '../../core/installation.ts'
import type { JobSubmission } from '../../jobs/job.ts'
import type { SwarmNode } from '../../jobs/node.ts'
import { TestNetwork, unit } from '../../jobs/running/_network.ts'
import { until } from '../../machine/privileged/host/wait.ts'
import { serveApi } from '../http/server.ts'
import { socketPath } from '../http/socket.ts'
import { makePlace } from './_harness.ts'

const WAIT_MS = 60_000

export interface BesideStranger {
  node: SwarmNode
  stranger: SwarmNode
  dataDir: string
  cwd: string
  env: NodeJS.ProcessEnv
  /** All jobs that were submitted to the node, also by workloads. */
  sent: JobSubmission[]
  /** Waits for the first job with this word in its name. */
  sentAs: (word: string) => Promise<JobSubmission | undefined>
  write: (file: string, text: string) => void
}

/** The node has no setting `only`, so its jobs reach the stranger only in the open network. */
export async function besideStranger(t: ExecutionContext, name = OPEN_NETWORK): Promise<BesideStranger> {
  const { workDir: cwd, env } = makePlace(t)
  const network = await TestNetwork.create(t, { program: async () => 0 })
  const flags = { network: name, only: '' }
  const versions = { swarm: swarmVersion(), ray: '2.60.0', python: '3.11', arch: 'x64', features: [Feature.inPlace] }
  const settings = { units: [unit], diskMib: 10_000, versions }
  const stranger = await network.start('sam', 'provider', { settings }, flags)
  const node = await network.start('ann', 'provider', { settings }, flags)
  const dataDir = join(network.dir, 'ann')
  const sent: JobSubmission[] = []
  const submit = node.submit.bind(node)
  node.submit = async (job, signal) => {
    sent.push(job)
    return await submit(job, signal)
  }
  const server = await serveApi(node, {
    socket: socketPath(dataDir),
    version: swarmVersion(),
    explain: async () => [],
    shutdown: async () => {},
    onFault: (error) => t.log(error)
  })
  t.teardown(server.close)
  await until(async () => node.peers().length > 0, WAIT_MS)
  return {
    node,
    stranger,
    dataDir,
    cwd,
    sent,
    env: { ...env, SWARM_DATA_DIR: dataDir, SWARM_PROFILE: 'testnet', SWARM_MDNS: 'false', NO_COLOR: '1' },
    async sentAs(word) {
      const find = (): JobSubmission | undefined => sent.find(({ name }) => name.includes(word))
      await until(async () => find() !== undefined, WAIT_MS)
      return find()
    },
    write: (file, text) => writeFileSync(join(cwd, file), text)
  }
}
