/**
 * What a managed network should decide, for the property test. It has no records and no clocks, only the decisions that
 * people made, and which others each of them knew.
 */
import { personOfMachine as personOf } from './_offline-node.ts'

export interface Decision {
  action: 'admit' | 'remove machine' | 'remove person' | 'appoint' | 'dismiss' | 'dismiss and discard'
  /** The node on which it was made. */
  on: string
  machine: string
  knew: ReadonlySet<Decision>
}

const isDismissalOf = (machine: string, decision: Decision): boolean =>
  decision.action.startsWith('dismiss') && decision.machine === machine

const isRemovalOf = (machine: string, decision: Decision): boolean =>
  (decision.action === 'remove machine' && decision.machine === machine) ||
  (decision.action === 'remove person' && personOf(decision.machine) === personOf(machine))

/** What follows from the decisions that a node has heard of. */
export class View {
  readonly heard: readonly Decision[]
  readonly valid: readonly Decision[]

  constructor(heard: Iterable<Decision>) {
    this.heard = [...new Set(heard)]
    this.valid = this.heard.filter((decision) => this.#isValid(decision))
  }

  #isValid(decision: Decision): boolean {
    if (decision.action === 'appoint' || decision.action.startsWith('dismiss')) return true
    const dismissals = this.heard.filter((each) => isDismissalOf(decision.on, each))
    if (this.isDiscarded(decision)) return false
    return dismissals.some(({ knew }) => knew.has(decision)) || dismissals.every((each) => decision.knew.has(each))
  }

  isDiscarded(decision: Decision): boolean {
    return this.heard.some(
      ({ action, machine, knew }) => action === 'dismiss and discard' && machine === decision.on && knew.has(decision)
    )
  }

  isAdmin(machine: string): boolean {
    const dismissals = this.valid.filter((each) => isDismissalOf(machine, each))
    return this.#all('appoint', machine).some(({ knew }) => dismissals.every((each) => knew.has(each)))
  }

  isMember(machine: string): boolean {
    return this.admissionsOf(machine).some(({ knew }) => this.removalsOf(machine).every((each) => knew.has(each)))
  }

  admissionsOf(machine: string): Decision[] {
    return this.#all('admit', machine)
  }

  removalsOf(machine: string): Decision[] {
    return this.valid.filter((each) => isRemovalOf(machine, each))
  }

  /** Whether undoing its person's removal brings this machine back: only the removals since her last return are undone. */
  returnsWithPerson(machine: string): boolean {
    const returns = this.valid.filter((each) => each.action === 'admit' && personOf(each.machine) === personOf(machine))
    const isUndone = (removal: Decision): boolean =>
      removal.action === 'remove person' && !returns.some(({ knew }) => knew.has(removal))
    const remaining = this.removalsOf(machine).filter((removal) => !isUndone(removal))
    const wouldBeMember = this.admissionsOf(machine).some(({ knew }) => remaining.every((each) => knew.has(each)))
    return wouldBeMember && !this.isMember(machine)
  }

  /** The removals of a machine that nobody has undone. Its person's count only once it is known as hers. */
  inForce(machine: string): Decision[] {
    const admissions = this.admissionsOf(machine)
    if (admissions.length === 0) return this.#all('remove machine', machine)
    return this.removalsOf(machine).filter((removal) => !admissions.some(({ knew }) => knew.has(removal)))
  }

  #all(action: Decision['action'], machine: string): Decision[] {
    return this.valid.filter((each) => each.action === action && each.machine === machine)
  }
}
