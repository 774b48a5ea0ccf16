/** The services that other nodes have invited this one to use. They share the endpoint of this node's own services. */
import type { SwarmNode } from '../../jobs/node.ts'
import { Queue } from '../../core/queues.ts'
import { WORKLOAD_NAME_PATTERN } from '../base/workload-folder.ts'
import { StateFile } from '../base/state-file.ts'
import { WorkloadError } from '../base/errors.ts'
import { JoinedService, type JoinedView } from './joined.ts'

export class JoinedServices {
  readonly #node: Pick<SwarmNode, 'invited'>
  /** The accepted invitations. They contain API keys issued by other nodes. */
  readonly #file: StateFile<Array<{ name: string; invitation: string }>>
  readonly #changeQueue = new Queue()
  readonly #joined = new Map<string, JoinedService>()

  constructor(node: Pick<SwarmNode, 'invited'>, file: string) {
    this.#node = node
    this.#file = new StateFile(file, 'service')
  }

  get all(): JoinedService[] {
    return [...this.#joined.values()]
  }

  /** Restores the saved invitations. */
  async open(): Promise<void> {
    for (const { name, invitation } of (await this.#file.read()) ?? []) {
      try {
        this.#add(name, invitation)
      } catch {
        // The invitation is for another network: this node has switched since accepting it.
      }
    }
  }

  /**
   * Accepts an invitation. Resolves once the inviting node has admitted this one.
   * @param name the service's local name. Defaults to its name on the inviting node
   * @param isTaken whether this node has its own service with this name
   * @throws InvitationError; WorkloadError NAME_TAKEN
   */
  async join(text: string, name: string | undefined, isTaken: (name: string) => boolean): Promise<JoinedView> {
    const localName = name ?? this.#node.invited.read(text).service
    // `v1` is the prefix of the OpenAI API, so a service with that name would capture the requests for all services.
    if (!WORKLOAD_NAME_PATTERN.test(localName) || localName === 'v1') {
      const message = 'the service cannot have this name here: choose another with --name'
      throw new WorkloadError('service', 'NAME_TAKEN', message)
    }
    return await this.#changeQueue.run(async () => {
      if (isTaken(localName) || this.#joined.has(localName)) {
        const message = `this node already has a service ${localName}: choose another name for this one with --name`
        throw new WorkloadError('service', 'NAME_TAKEN', message)
      }
      const joined = this.#add(localName, text)
      try {
        await joined.fetchModels()
        await this.#save(this.all)
        return joined.view
      } catch (error) {
        this.#remove(localName)
        throw error
      }
    })
  }

  /** @returns false if no joined service has this name */
  async leave(name: string): Promise<boolean> {
    return await this.#changeQueue.run(async () => {
      if (!this.#joined.has(name)) return false
      await this.#save(this.all.filter((one) => one.name !== name))
      this.#remove(name)
      return true
    })
  }

  close(): void {
    for (const joined of this.all) joined.close()
  }

  #add(name: string, invitation: string): JoinedService {
    const joined = new JoinedService(this.#node, name, invitation)
    this.#joined.set(name, joined)
    return joined
  }

  #remove(name: string): void {
    this.#joined.get(name)?.close()
    this.#joined.delete(name)
  }

  async #save(joined: readonly JoinedService[]): Promise<void> {
    // Throws instead of overwriting a damaged file, whose invitations were not loaded.
    await this.#file.read()
    await this.#file.save(joined.map(({ name, text }) => ({ name, invitation: text })))
  }
}
