/** The commands of admins on a member list, without libp2p, for tests. */
import { admit, keyOf, KEYS, NOW, publish } from '../../../protocol/network/members/_lab.ts'
import { draftCharter, mergeAndRenew } from '../../../protocol/network/members/drafts.ts'
import { MemberList } from '../../../protocol/network/members/list.ts'
import {
  type Draft,
  type NetworkKeys,
  type RecordBody,
  type SignedRecord,
  type Signer
} from '../../../protocol/network/members/records.ts'
import { idOfRecoveryKey } from '../../network/members/keys.ts'
import { createVerify } from '../../network/p2p/identity.ts'
import { MemberAdmin, type MemberAdminOptions } from './admin.ts'
import { newRecoveryKey, readRecoveryKey } from './recovery-key.ts'

export const recoveryKey: string = newRecoveryKey()
const key = readRecoveryKey(recoveryKey)
const verifyReal = createVerify()
const keys: NetworkKeys = {
  ...KEYS,
  id: idOfRecoveryKey(key),
  verify: (signer, ...rest) => (signer === key.peer ? verifyReal : KEYS.verify)(signer, ...rest)
}

/** A network whose first admin has admitted all. A machine is `PERSON` or `PERSON/MACHINE`. */
export function foundedList(admins: readonly [string, ...string[]], others: readonly string[]): MemberList {
  const list = new MemberList(keys)
  const peers = admins.map((admin) => keyOf(admin).peer)
  publish(list, key, draftCharter(peers, NOW))
  for (const machine of [...admins, ...others])
    admit(list, keyOf(admins[0]), keyOf(machine).peer, personOfMachine(machine))
  return list
}

export function personOfMachine(machine: string): string {
  return machine.replace(/\/.*/, '')
}

export class OfflineNode {
  readonly self: Signer
  list: MemberList
  clock: number = NOW
  /** The node that it reaches when a command asks for confirmations. */
  neighbor: OfflineNode | undefined

  constructor(machine: string, list: MemberList) {
    this.self = keyOf(machine)
    this.list = list
  }

  get admin(): MemberAdmin {
    const { list, self } = this
    const gate = {
      list,
      add: (records: SignedRecord[]) => mergeAndRenew(list, records, self, this.clock),
      sync: async () => {
        if (this.neighbor === undefined) return 'failed'
        this.neighbor.hear(this)
        this.hear(this.neighbor)
        return 'confirmed'
      }
    }
    const managed = {
      node: { getPeers: () => (this.neighbor === undefined ? [] : [this.neighbor.self.peer]) },
      gateOfMember: () => gate,
      gateWithCharter: () => gate,
      publish: (...drafts: Array<Draft<RecordBody>>) => drafts.map((draft) => publish(list, self, draft))
    }
    return new MemberAdmin({
      network: 'lab',
      managed,
      p2p: { self: self.peer, connect: async () => {} },
      machines: { nameOf: () => '' },
      now: () => this.clock
    } as unknown as MemberAdminOptions)
  }

  hear(other: OfflineNode): void {
    mergeAndRenew(this.list, other.list.share(true).records, this.self, this.clock)
  }
}
