/** Shares this node's services with other users, and joins theirs. */
import type { SwarmNode } from '../../jobs/node.ts'
import type { Access, Listener, ServiceAddress } from './address.ts'
import { WorkloadError } from '../base/errors.ts'
import type { KeyPlan } from './guest.ts'
import type { JoinedServices, OwnPlace } from './joined-services.ts'
import type { JoinedView } from './joined.ts'
import type { KeyView } from './keys.ts'

interface SharedServices {
  address: ServiceAddress
  joined: JoinedServices
  opened: () => Promise<void>
  names: () => Promise<string[]>
  withPlaces: (view: JoinedView) => JoinedView
  /** Opens the services' endpoint if it is in use, and closes it otherwise. */
  settleAddress: () => Promise<void>
}

export class Sharing {
  readonly #services: SharedServices
  readonly #node: Pick<SwarmNode, 'invited'>

  constructor(services: SharedServices, node: Pick<SwarmNode, 'invited'>) {
    this.#services = services
    this.#node = node
  }

  /**
   * Creates an API key for remote clients. It is returned only this once.
   * @throws WorkloadError UNKNOWN, KEY_TAKEN
   */
  async addKey(plan: KeyPlan): Promise<KeyView & { key: string }> {
    await this.#checkExist(plan.services)
    const { key, view } = await this.#services.address.keys.add(plan, 'key')
    return { ...view, key }
  }

  /**
   * Creates an invitation with which one other node can use a service.
   * @throws WorkloadError UNKNOWN, KEY_TAKEN
   */
  async invite(service: string, plan: Omit<KeyPlan, 'services'>): Promise<KeyView & { invitation: string }> {
    await this.#checkExist([service])
    const { address } = this.#services
    const via = await address.via()
    const { key, view } = await address.keys.add({ ...plan, services: [service] }, 'invitation')
    return { ...view, invitation: this.#node.invited.invite({ key, service, expiresAt: plan.expiresAt, via }) }
  }

  /** Keys and invitations, the newest first. */
  async keys(): Promise<KeyView[]> {
    return await this.#services.address.keys.list()
  }

  /**
   * Revokes a key or an invitation.
   * @throws WorkloadError KEY_UNKNOWN
   */
  async removeKey(name: string): Promise<void> {
    await this.#services.address.keys.remove(name)
  }

  /**
   * Accepts an invitation.
   * @param name the service's local name
   * @throws InvitationError; WorkloadError NAME_TAKEN
   */
  async join(invitation: string, name?: string, place?: OwnPlace): Promise<JoinedView> {
    const names = await this.#services.names()
    const view = await this.#services.joined.join(invitation, name, (one) => names.includes(one), place)
    await this.#services.settleAddress()
    return this.#services.withPlaces(view)
  }

  /** @throws WorkloadError UNKNOWN */
  async leave(name: string, on?: string): Promise<void> {
    if (!(await this.#services.joined.leave(name, on)))
      throw unknownServiceError(
        `this node has not joined a service ${name} of another node; \`swarm serve list\` shows the joined services`
      )
    await this.#services.settleAddress()
  }

  /** Forgets the owner's services in a place that no longer exists. */
  async leavePlace(on: string): Promise<void> {
    const { joined } = this.#services
    await this.#services.opened()
    for (const { name } of joined.all) if (await joined.leave(name, on)) await this.#services.settleAddress()
  }

  /** Whether this node's invitation to a service still works. */
  async isAdmitted(name: string, on?: string): Promise<boolean> {
    await this.#services.opened()
    return await this.#services.joined.isAdmitted(name, on)
  }

  /**
   * Listens for remote clients on this address, or stops listening for them if it is undefined.
   * @throws WorkloadError ADDRESS
   */
  async listen(listener: Listener | undefined): Promise<Pick<Access, 'network'>> {
    const { network } = await this.#services.address.listen(listener)
    await this.#services.settleAddress()
    return network === undefined ? {} : { network }
  }

  async #checkExist(services: readonly string[]): Promise<void> {
    const names = await this.#services.names()
    const missing = services.find((name) => !names.includes(name))
    if (missing === undefined) return
    const hint = names.length === 0 ? 'this node has none' : `the services are ${names.join(', ')}`
    throw unknownServiceError(`this node has no service ${missing}: ${hint}`)
  }
}

function unknownServiceError(message: string): WorkloadError {
  return new WorkloadError('service', 'UNKNOWN', message)
}
