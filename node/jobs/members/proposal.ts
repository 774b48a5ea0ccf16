/** Proposes the members of an upgraded network, and their names, for its founder to confirm. */
import type { PeerId } from '../../../protocol/messages/messages.ts'
import { nameKey } from '../../core/text/only.ts'
import type { MachineView } from '../machine-schema.ts'
import { safeName } from '../people/member-names.ts'
import type { PeopleView } from '../people/people.ts'
import type { UpgradePlan } from './schema.ts'

const SHOWN_ID_CHARS = 6
const MAX_CLAIM_CHARS = 24

export interface KnownPeople extends Pick<PeopleView, 'friends'> {
  own: readonly PeerId[]
  tokenMachines: readonly PeerId[]
}

export function proposeMembers(known: readonly MachineView[], people: KnownPeople): UpgradePlan['machines'] {
  const verified = new Map([
    ...people.friends.flatMap(({ name, machines }) => machines.map(({ peer }) => [peer, nameKey(name)] as const)),
    ...people.own.map((peer) => [peer, ''] as const)
  ])
  const isByToken = ({ peer, relation, isTemporary, hasToken }: MachineView): boolean =>
    isTemporary === true ||
    hasToken === true ||
    people.tokenMachines.includes(peer) ||
    (relation !== 'member' && !verified.has(peer))
  // A friend that this node has never met here may be in another network.
  const met = known.filter((each) => each.relation !== 'self' && (each.isOnline || each.lastContactAt !== undefined))
  const machines = met.filter((machine) => !isByToken(machine))
  const claimOf = ({ name }: MachineView): string => nameKey(safeName(name.slice(0, MAX_CLAIM_CHARS)))
  const names = [...verified.values(), ...machines.filter(({ peer }) => !verified.has(peer)).map(claimOf)]
  return machines.map((machine) => {
    const { peer } = machine
    const claim = claimOf(machine)
    // Machines with the same name are one person, so a claim must not equal any other name.
    const isUnique = claim !== '' && names.filter((name) => name === claim).length === 1
    const unverified = isUnique ? claim : `${claim || 'machine'}-${nameKey(peer.slice(-SHOWN_ID_CHARS))}`
    return {
      peer,
      name: verified.get(peer) ?? unverified,
      machine: machine.name,
      isVerified: verified.has(peer),
      isOutdated: machine.hasToken === undefined
    }
  })
}
