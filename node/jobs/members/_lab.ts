/** Whole nodes of a managed network in one process, for tests. */
import { join } from 'node:path'
import { decodeNetworkInvitation } from '../../core/networks/invitation.ts'
import { saveNetworkSecret } from '../../core/networks/networks.ts'
import { idOfRecoveryKey } from '../../network/members/keys.ts'
import { until } from '../../network/p2p/_net.ts'
import type { SwarmNode } from '../node.ts'
import type { TestNetwork } from '../running/_network.ts'
import { newRecoveryKey, readRecoveryKey } from './recovery-key.ts'

type Role = 'provider' | 'requester'

export const DAY_MS = 86_400_000

export interface Lab {
  admin: SwarmNode
  recoveryKey: string
  /** Starts a node with an invitation. It may not be admitted yet. */
  startWith: (invitation: string, machine: string, role?: Role) => Promise<SwarmNode>
  /**
   * Invites a machine of this person, and resolves when it is a member.
   * @param machine its `name` setting, which stays unset if this begins with `unnamed`. Default: her name
   */
  join: (person: string, role?: Role, machine?: string) => Promise<SwarmNode>
}

/** Makes the test network a managed one, whose admin is the node `name`. */
export async function foundLab(network: TestNetwork, name = 'anna', role: Role = 'requester'): Promise<Lab> {
  const recoveryKey = newRecoveryKey()
  const id = idOfRecoveryKey(readRecoveryKey(recoveryKey))
  saveNetworkSecret(join(network.dir, name), network.name, { id, credential: {}, addresses: [] })
  const admin = await network.start(name, role)
  await admin.upgrade.found({ recoveryKey, name, members: [] })
  const startWith: Lab['startWith'] = async (invitation, machine, role = 'requester') => {
    saveNetworkSecret(join(network.dir, machine), network.name, decodeNetworkInvitation(invitation))
    return await network.start(machine, role, {}, machine.startsWith('unnamed') ? { name: '' } : {})
  }
  return {
    admin,
    recoveryKey,
    startWith,
    async join(person, role, machine = person) {
      const node = await startWith(admin.memberAdmin.invite(person, Date.now() + DAY_MS), machine, role)
      await until(() => isMember(node), `${machine} is a member`)
      return node
    }
  }
}

export function isMember(node: SwarmNode): boolean {
  return node.managed.accessOf(node.peer)?.role === 'member'
}

export function areConnected(one: SwarmNode, other: SwarmNode): boolean {
  return one.peers().some(({ peer, connected }) => connected && peer === other.peer)
}
