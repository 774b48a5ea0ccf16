/** The services that other nodes have invited this one to use. They are at the same address as those of this node. */
import type { SwarmNode } from '../../jobs/node.ts'
import { Queue } from '../../core/queues.ts'
import { PROGRAM_NAME } from '../base/workload-folder.ts'
import { StateFile } from '../base/state-file.ts'
import { WorkloadError } from '../base/errors.ts'
import { Joined, type JoinedView } from './joined.ts'

export class JoinedServices {
  readonly #node: Pick<SwarmNode, 'invited'>
  /** The invitations that were accepted. They have keys of other nodes. */
  readonly #file: StateFile<Array<{ name: string; invitation: string }>>
  readonly #requests = new Queue()
  readonly #joined = new Map<string, Joined>()

  constructor(node: Pick<SwarmNode, 'invited'>, file: string) {
    this.#node = node
    this.#file = new StateFile(file, 'service')
  }

  get all(): Joined[] {
    return [...this.#joined.values()]
  }

  /** Goes on with those of earlier. */
  async open(): Promise<void> {
    for (const { name, invitation } of (await this.#file.read()) ?? []) {
      try {
        this.#add(name, invitation)
      } catch {
        // This node is in another network than before.
      }
    }
  }

  /**
   * Accepts an invitation. Resolves once the other node lets this one in.
   * @param name what the service is called here. Default: as on the other node
   * @param isTaken whether this node has a service of this name itself
   * @throws InvitationError; EntryError NAME_TAKEN
   */
  async join(text: string, name: string | undefined, isTaken: (name: string) => boolean): Promise<JoinedView> {
    const called = name ?? this.#node.invited.read(text).service
    // `v1` begins the paths of OpenAI's API, so it would get the requests to all services.
    if (!PROGRAM_NAME.test(called) || called === 'v1') {
      const message = 'the service cannot have this name here: choose another with --name'
      throw new WorkloadError('service', 'NAME_TAKEN', message)
    }
    return await this.#requests.run(async () => {
      if (isTaken(called) || this.#joined.has(called)) {
        const message = `this node already has a service ${called}: choose another name for this one with --name`
        throw new WorkloadError('service', 'NAME_TAKEN', message)
      }
      const joined = this.#add(called, text)
      try {
        await joined.askModels()
        await this.#save(this.all)
        return joined.view
      } catch (error) {
        this.#remove(called)
        throw error
      }
    })
  }

  /** @returns false if there is none of this name */
  async leave(name: string): Promise<boolean> {
    return await this.#requests.run(async () => {
      if (!this.#joined.has(name)) return false
      await this.#save(this.all.filter((one) => one.name !== name))
      this.#remove(name)
      return true
    })
  }

  close(): void {
    for (const joined of this.all) joined.close()
  }

  #add(name: string, invitation: string): Joined {
    const joined = new Joined(this.#node, name, invitation)
    this.#joined.set(name, joined)
    return joined
  }

  #remove(name: string): void {
    this.#joined.get(name)?.close()
    this.#joined.delete(name)
  }

  async #save(joined: readonly Joined[]): Promise<void> {
    await this.#file.save(joined.map(({ name, text }) => ({ name, invitation: text })))
  }
}
