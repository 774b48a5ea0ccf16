/**
 * Founds a managed network, and moves a private network over to one. Anybody with the old secret can make an upgrade, so
 * a node follows by itself only a machine of its own owner.
 */
import type { Connection } from '@libp2p/interface'
import type { Verify } from '../../../protocol/messages/envelope.ts'
import type { PeerId } from '../../../protocol/messages/messages.ts'
import { draftAdmit, draftCharter } from '../../../protocol/network/members/drafts.ts'
import { MemberList } from '../../../protocol/network/members/list.ts'
import { type NetworkId, type Signer, signRecord } from '../../../protocol/network/members/records.ts'
import type { Config } from '../../core/config/index.ts'
import { omitUndefined } from '../../core/given.ts'
import { knownNetwork } from '../../core/networks/networks.ts'
import { NETWORK_ID } from '../../core/state/secrets-file.ts'
import { nameKey } from '../../core/text/only.ts'
import { idOfRecoveryKey, networkKeysOf } from '../../network/members/keys.ts'
import { askNetworkId, MEMBERS_PROTOCOL, reconcile } from '../../network/members/sync.ts'
import type { MachineView } from '../machine-schema.ts'
import type { PeopleNode } from '../people/people-node.ts'
import type { ProjectNode } from '../projects/project-node.ts'
import type { TokenNode } from '../tokens/token-node.ts'
import { MembersError } from './errors.ts'
import type { ManagedNetwork } from './managed-network.ts'
import { proposeMembers } from './proposal.ts'
import { readRecoveryKey } from './recovery-key.ts'
import type { UpgradePlan } from './schema.ts'

const ASK_WITHIN_MS = 15_000

export interface UpgradeOptions {
  config: Pick<Config, 'dataDir' | 'network'>
  managed: ManagedNetwork
  identity: Signer
  verify: Verify
  now: () => number
  machines: { list: () => Promise<MachineView[]> }
  people: Pick<PeopleNode, 'view' | 'marked' | 'friendWith'>
  tokens: Pick<TokenNode, 'view' | 'revoke'>
  projects: Pick<ProjectNode, 'view' | 'remove'>
}

export interface Founding {
  recoveryKey: string
  /** The person of this machine, which becomes the first admin. */
  name: string
  members: Array<{ peer: PeerId; name: string }>
}

/** Each method throws `MembersError` if it is refused, and then changes nothing. */
export class Upgrade {
  readonly #options: UpgradeOptions
  readonly #stopped = new AbortController()
  /** The connected peers that have upgraded, while this node has not. */
  readonly #upgraded = new Map<PeerId, Connection>()

  constructor(options: UpgradeOptions) {
    this.#options = options
    const { node } = options.managed
    const { signal } = this.#stopped
    node.addEventListener(
      'peer:identify',
      ({ detail: { connection, protocols } }) => {
        if (options.managed.id !== undefined || !protocols.includes(MEMBERS_PROTOCOL)) return
        const peer = connection.remotePeer.toString()
        this.#upgraded.set(peer, connection)
        // After a failure, the warning asks the user to confirm.
        if (options.people.marked.includes(peer)) void this.#followOwner(connection).catch(() => {})
      },
      { signal }
    )
    node.addEventListener('peer:disconnect', ({ detail }) => this.#upgraded.delete(detail.toString()), { signal })
  }

  stop(): void {
    this.#stopped.abort()
  }

  get warnings(): string[] {
    const { config, managed } = this.#options
    if (managed.id !== undefined || this.#upgraded.size === 0 || !this.#hasSecret) return []
    return [
      `other nodes have made ${config.network} a managed network, whose removals this node does not enforce yet; see and confirm that: swarm network upgrade`
    ]
  }

  async plan(): Promise<UpgradePlan> {
    const { managed, identity, machines, people, tokens } = this.#options
    this.#checkUpgradable()
    const [known, lists] = await Promise.all([machines.list(), this.#offers()])
    const tokenMachines = tokens.view.flatMap((token) => token.machines.map(({ peer }) => peer))
    return {
      machines: proposeMembers(known, { ...people.view, own: people.marked, tokenMachines }),
      ...this.#ending(),
      offers: lists.map(({ keys, roll }) => ({
        id: keys.id,
        admins: [...roll.members.values()]
          .filter(({ isAdmin }) => isAdmin)
          .map(({ peer, name }) => ({ peer, name, ...people.friendWith(peer) })),
        ...omitUndefined({ name: roll.members.get(identity.peer)?.name }),
        unlisted: managed.node
          .getPeers()
          .map(String)
          .filter((peer) => !roll.members.has(peer))
      }))
    }
  }

  /** Signs the charter, and admits this machine and the given ones. */
  async found({ recoveryKey, name, members }: Founding): Promise<NetworkId> {
    const { managed, identity, verify, now, tokens } = this.#options
    const key = readRecoveryKey(recoveryKey)
    const id = idOfRecoveryKey(key)
    const isNew = managed.id === id && managed.roll?.members.size === 0
    if (!isNew) this.#checkUpgradable()
    const joined = tokens.view
      .flatMap(({ machines }) => machines)
      .find((one) => members.some(({ peer }) => peer === one.peer))
    if (joined !== undefined)
      throw new MembersError(
        `${joined.name} joined with a token, so it cannot become a member; give it a new token afterwards`
      )
    const list = new MemberList(networkKeysOf(id, verify))
    list.merge([signRecord(draftCharter([identity.peer], now()), key, list.keys)])
    const admits = [{ peer: identity.peer, name }, ...members.filter(({ peer }) => peer !== identity.peer)].map(
      (member) =>
        draftAdmit(list, identity.peer, { key: member.peer, name: nameKey(member.name), invitation: '', madeAt: now() })
    )
    list.merge(admits.map((admit) => signRecord(admit, identity, list.keys)))
    if (isNew) await managed.manage(list)
    else await this.#moveTo(list)
    return id
  }

  /** Follows the upgrade with this ID, which a connected node must have made or followed. */
  async follow(id: NetworkId): Promise<void> {
    const { config, identity } = this.#options
    this.#checkUpgradable()
    const [list] = await this.#offers(id)
    if (list?.roll.members.has(identity.peer) !== true)
      throw new MembersError(
        `no connected node lists this machine in an upgrade of ${config.network} with this ID; try again while one of them is online, or ask its admin for an invitation: swarm network invite NAME`
      )
    await this.#moveTo(list)
  }

  /** It asks first if anything would end, or would lose its connection. */
  async #followOwner(connection: Connection): Promise<void> {
    const { managed, identity } = this.#options
    const signal = this.#deadline()
    const list = await this.#fetchList(connection, await askNetworkId(connection, signal), signal)
    const { tokens, projects } = this.#ending()
    const needed = [identity.peer, ...managed.node.getPeers().map(String)]
    if (tokens.length + projects.length === 0 && needed.every((peer) => list.roll.members.has(peer)))
      await this.#moveTo(list)
  }

  /** Tokens and project keys have the old secret. Their machines are told while they can still connect. */
  async #moveTo(list: MemberList): Promise<void> {
    const { managed, tokens, projects } = this.#options
    this.#checkUpgradable()
    const ending = this.#ending()
    await Promise.all([
      ...ending.tokens.map(async (id) => await tokens.revoke(id)),
      ...ending.projects.map(async (name) => await projects.remove(name))
    ])
    this.#checkUpgradable()
    await managed.manage(list)
  }

  #ending(): Pick<UpgradePlan, 'tokens' | 'projects'> {
    const { tokens, projects } = this.#options
    return { tokens: tokens.view.map(({ id }) => id), projects: projects.view.map(({ name }) => name) }
  }

  /** The member list of each upgrade that connected nodes have made, or only of the one with this ID. */
  async #offers(onlyId?: NetworkId): Promise<MemberList[]> {
    const signal = this.#deadline()
    const lists = new Map<NetworkId, Promise<MemberList>>()
    const ask = async (connection: Connection): Promise<void> => {
      const id = await askNetworkId(connection, signal)
      if (!lists.has(id) && id === (onlyId ?? id)) lists.set(id, this.#fetchList(connection, id, signal))
      await lists.get(id)
    }
    await Promise.allSettled([...this.#upgraded.values()].map(ask))
    const settled = await Promise.allSettled(lists.values())
    return settled.flatMap((result) => (result.status === 'fulfilled' ? result.value : []))
  }

  async #fetchList(connection: Connection, id: string, signal: AbortSignal): Promise<MemberList> {
    if (!NETWORK_ID.test(id)) throw new Error('it sent no network ID')
    const list = new MemberList(networkKeysOf(id, this.#options.verify))
    await reconcile(connection, { list, isWhole: () => true, merge: (records) => void list.merge(records) }, [], signal)
    if (list.charter === undefined) throw new Error('it sent no charter')
    return list
  }

  #deadline(): AbortSignal {
    return AbortSignal.any([this.#stopped.signal, AbortSignal.timeout(ASK_WITHIN_MS)])
  }

  /** False on a node that has the secret only from a join token or project key. */
  get #hasSecret(): boolean {
    const { dataDir, network } = this.#options.config
    return knownNetwork(dataDir, network)?.secret !== undefined
  }

  #checkUpgradable(): void {
    const { config, managed } = this.#options
    if (managed.id !== undefined)
      throw new MembersError(`${config.network} is a managed network already; see \`swarm network members\``)
    if (!this.#hasSecret)
      throw new MembersError(
        `only a private network that this node joined by invitation can be upgraded, and ${config.network} is none; create a new one: swarm network new NAME`
      )
  }
}
