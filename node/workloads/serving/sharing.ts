/** Lets other people use the services of this node, and this node use theirs. */
import type { SwarmNode } from '../../jobs/node.ts'
import type { Access, Listener, ServiceAddress } from './address.ts'
import { WorkloadError } from '../base/errors.ts'
import type { KeyPlan } from './guest.ts'
import type { JoinedServices } from './joined-services.ts'
import type { JoinedView } from './joined.ts'
import type { KeyView } from './keys.ts'

interface SharedServices {
  address: ServiceAddress
  joined: JoinedServices
  names: () => Promise<string[]>
  settleAddress: () => Promise<void>
}

export class Sharing {
  readonly #services: SharedServices
  readonly #node: Pick<SwarmNode, 'invited'>

  constructor(services: SharedServices, node: Pick<SwarmNode, 'invited'>) {
    this.#services = services
    this.#node = node
  }

  /** A key for programs of other machines. It can only be read here. @throws EntryError UNKNOWN, KEY_TAKEN */
  async addKey(plan: KeyPlan): Promise<KeyView & { key: string }> {
    await this.#check(plan.services)
    const { key, view } = await this.#services.address.keys.add(plan, 'key')
    return { ...view, key }
  }

  /** A text with which one other node can use a service. @throws EntryError UNKNOWN, KEY_TAKEN */
  async invite(service: string, plan: Omit<KeyPlan, 'services'>): Promise<KeyView & { invitation: string }> {
    await this.#check([service])
    const { address } = this.#services
    const { key, view } = await address.keys.add({ ...plan, services: [service] }, 'invitation')
    return { ...view, invitation: this.#node.invited.invite({ key, service, expiresAt: plan.expiresAt }) }
  }

  /** Keys and invitations, the newest first. */
  async keys(): Promise<KeyView[]> {
    return await this.#services.address.keys.list()
  }

  /** Withdraws a key or an invitation. @throws EntryError KEY_UNKNOWN */
  async removeKey(name: string): Promise<void> {
    await this.#services.address.keys.remove(name)
  }

  /** Accepts an invitation. @param name what the service is called here. @throws InvitationError; EntryError NAME_TAKEN */
  async join(invitation: string, name?: string): Promise<JoinedView> {
    const names = await this.#services.names()
    const view = await this.#services.joined.join(invitation, name, (one) => names.includes(one))
    await this.#services.settleAddress()
    return view
  }

  /** @throws EntryError UNKNOWN */
  async leave(name: string): Promise<void> {
    if (!(await this.#services.joined.leave(name)))
      throw unknown(
        `this node has not joined a service ${name} of another node; \`swarm serve list\` shows the joined services`
      )
    await this.#services.settleAddress()
  }

  /** Lets programs of other machines in at this address, or at none. @throws EntryError ADDRESS */
  async listen(listener: Listener | undefined): Promise<Pick<Access, 'network'>> {
    const { network } = await this.#services.address.listen(listener)
    await this.#services.settleAddress()
    return network === undefined ? {} : { network }
  }

  async #check(services: readonly string[]): Promise<void> {
    const names = await this.#services.names()
    const missing = services.find((name) => !names.includes(name))
    if (missing === undefined) return
    const known = names.length === 0 ? 'this node has none' : `the services are ${names.join(', ')}`
    throw unknown(`this node has no service ${missing}: ${known}`)
  }
}

function unknown(message: string): WorkloadError {
  return new WorkloadError('service', 'UNKNOWN', message)
}
