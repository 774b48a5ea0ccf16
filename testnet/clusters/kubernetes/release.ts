/** One Helm release of the chart, with the requester machine (`laptop`) that owns its providers. */
import type { NodeStatus } from '../../../node/jobs/node.ts'
import type { PoolView } from '../../../protocol/pool/types.ts'
import type { ExecResult } from '../../rootless/command.ts'
import type { TestMachine } from '../../rootless/machine.ts'
import { eventually, type Kubernetes } from './cluster.ts'

export const GPU = { count: 1, model: 'A100', memory: '80GB', claimed: true }
export const RUN_ON_GPU_ARGS = ['run', '-y', '--only', 'mine', '--gpus', '1', '--accept-claimed', '--ray', 'none']

export class Release {
  readonly cluster: Kubernetes
  readonly name: string
  readonly laptop: TestMachine
  readonly token: string

  private constructor(cluster: Kubernetes, name: string, laptop: TestMachine, token: string) {
    this.cluster = cluster
    this.name = name
    this.laptop = laptop
    this.token = token
  }

  /** Installs a release, and resolves once the laptop lists its GPUs among the providers. */
  static async install(
    cluster: Kubernetes,
    name: string,
    values: object = {},
    { isManaged = false } = {}
  ): Promise<Release> {
    const laptop = await (await cluster.laptop(`${name}-owner`)).start()
    if (isManaged) await laptop.manageNetwork()
    const { token } = await laptop.json<{ token: string }>('token', 'create', '--mine')
    const release = new Release(cluster, name, laptop, token)
    await release.upgrade(values)
    await eventually('its advert', async () => (await laptop.swarm('providers')).stdout.includes(GPU.model))
    return release
  }

  async upgrade(values: object): Promise<void> {
    await this.cluster.install(this.name, { joinToken: this.token, providers: 2, gpus: GPU, ...values })
  }

  run(script: string, ...flags: string[]): Promise<ExecResult> {
    return this.laptop.swarm(...RUN_ON_GPU_ARGS, ...flags, '--', 'sh', '-c', script)
  }

  async pods(components = 'provider'): Promise<string[]> {
    const selector = `app.kubernetes.io/instance=${this.name},app.kubernetes.io/component in (${components})`
    return (await this.cluster.kubectl('get', 'pods', '-l', selector, '-o', 'name')).split('\n').filter(Boolean)
  }

  async untilNoPods(components?: string): Promise<void> {
    await eventually('the end of its pods', async () => (await this.pods(components)).length === 0)
  }

  async pool(): Promise<PoolView | undefined> {
    const text = await this.cluster.kubectl('exec', `deploy/${this.name}-pool`, '--', 'swarm', 'status', '--json')
    return (JSON.parse(text) as NodeStatus).provider.pool
  }

  async uninstall(): Promise<void> {
    await this.cluster.helm('uninstall', this.name)
    await this.untilNoPods('provider,pool')
    await this.laptop.swarm('stop', '--force')
  }
}
