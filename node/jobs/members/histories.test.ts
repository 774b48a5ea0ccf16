/** Random histories of three nodes with wrong clocks, which hear of each other only now and then. */
import assert from 'node:assert/strict'
import test from 'ava'
import fc from 'fast-check'
import { copyOf, keyOf, NOW, publish } from '../../../protocol/network/members/_lab.ts'
import { draftAdmit } from '../../../protocol/network/members/drafts.ts'
import { MemberList } from '../../../protocol/network/members/list.ts'
import { type Decision, View } from './_model.ts'
import { foundedList, OfflineNode, personOfMachine as personOf, recoveryKey } from './_offline-node.ts'
import { MembersError } from './errors.ts'

const HISTORIES = Number(process.env['SWARM_SEEDS'] ?? 200)
const seed = Number(process.env['SWARM_SEED'] ?? Date.now() % 2 ** 31)

const HOUR_MS = 3_600_000
const NODES = ['anna', 'ben', 'carl'] as const
const FIRST_ADMINS = ['anna', 'ben']
const FIRST_MACHINES = ['dora/laptop', 'eve/laptop', 'eve/desk']
const MACHINES = [...FIRST_MACHINES, 'eve/tower']
/** The founder stays an admin, and does nothing more. */
const FOUNDED = foundedList(['founder', ...FIRST_ADMINS], ['carl', ...FIRST_MACHINES])
const FOUNDING: Decision[] = [
  ...FIRST_ADMINS.map((machine) => ({ action: 'appoint', machine }) as const),
  ...FIRST_MACHINES.map((machine) => ({ action: 'admit', machine }) as const)
].map((decision) => ({ ...decision, on: 'founder', knew: new Set() }))

type Name = (typeof NODES)[number]
type AdminAction = 'admit' | 'remove machine' | 'remove person' | 'undo machine' | 'undo person'
type KeyAction = 'appoint' | 'dismiss' | 'dismiss and discard'
type Step = { on: Name; skewHours: number } & (
  | { action: AdminAction; machine: string }
  | { action: KeyAction; machine: Name }
  | { action: 'hear'; from: Name }
  | { action: 'back up' | 'restore' }
)

/** A node, and what the model expects of it. */
class Twin {
  readonly name: Name
  readonly node: OfflineNode
  view = new View(FOUNDING)
  #backup = { list: FOUNDED, view: this.view }

  constructor(name: Name) {
    this.name = name
    this.node = new OfflineNode(name, copyOf(FOUNDED))
  }

  backUp(): void {
    this.#backup = { list: copyOf(this.node.list), view: this.view }
  }

  restore(): void {
    this.node.list = copyOf(this.#backup.list)
    this.view = this.#backup.view
  }

  /** An admin repeats each removal that would lapse although nobody has undone or discarded it. */
  hear(other: Twin): void {
    this.node.hear(other.node)
    const before = this.view
    const after = new View([...before.heard, ...other.view.heard])
    this.view = after
    if (!after.isAdmin(this.name)) return
    for (const machine of MACHINES) {
      const isPersonOut = !machinesOf(machine).some((each) => before.isMember(each))
      for (const removal of before.inForce(machine)) {
        if (after.valid.includes(removal) || after.isDiscarded(removal)) continue
        this.#decide(removal.action === 'remove person' && isPersonOut ? 'remove person' : 'remove machine', [machine])
      }
    }
  }

  async useKey(action: KeyAction, who: Name): Promise<void> {
    const discardSince = action === 'dismiss and discard' ? 0 : undefined
    await this.node.admin.changeAdmins({ who, isAdmin: action === 'appoint', recoveryKey, discardSince })
    if (action !== 'appoint' || !this.view.isAdmin(who)) this.#decide(action, [who])
  }

  async command(action: AdminAction, machine: string): Promise<void> {
    const { node, view } = this
    const { peer } = keyOf(machine)
    const isAdmin = view.isAdmin(this.name)
    const isOut = !view.isMember(machine)
    const isKnown = (each: string): boolean => view.admissionsOf(each).length > 0
    const expect = async (run: Promise<unknown>, decided: Decision['action'], machines: string[]): Promise<void> => {
      if (!isAdmin || machines.length === 0) return await assert.rejects(run, MembersError)
      await run
      this.#decide(decided, machines)
    }
    switch (action) {
      case 'admit': {
        if (!isAdmin || !isOut) return
        const admit = { key: peer, name: personOf(machine), invitation: '', madeAt: node.clock }
        publish(node.list, node.self, draftAdmit(node.list, node.self.peer, admit))
        return this.#decide(action, [machine])
      }
      case 'remove machine':
        return await expect(node.admin.remove(peer), action, [machine])
      case 'remove person':
        return await expect(node.admin.remove(personOf(machine)), action, [machine])
      case 'undo machine':
        return await expect(node.admin.restore(peer), 'admit', isOut && isKnown(machine) ? [machine] : [])
      case 'undo person': {
        const returning = machinesOf(machine).filter((each) => view.returnsWithPerson(each))
        return await expect(node.admin.restore(personOf(machine)), 'admit', returning)
      }
    }
  }

  #decide(action: Decision['action'], machines: readonly string[]): void {
    const knew = new Set(this.view.valid)
    this.view = new View([...this.view.heard, ...machines.map((machine) => ({ action, on: this.name, machine, knew }))])
  }
}

function machinesOf(machine: string): string[] {
  return MACHINES.filter((each) => personOf(each) === personOf(machine))
}

function assertAgrees({ roll }: MemberList, view: View): void {
  assert.deepEqual(
    {
      members: MACHINES.filter((each) => roll.members.has(keyOf(each).peer)),
      admins: NODES.filter((each) => roll.members.get(keyOf(each).peer)?.isAdmin)
    },
    { members: MACHINES.filter((each) => view.isMember(each)), admins: NODES.filter((each) => view.isAdmin(each)) }
  )
}

/** Checks the acting node after each step. */
async function play(steps: readonly Step[]): Promise<Twin[]> {
  const twins = { anna: new Twin('anna'), ben: new Twin('ben'), carl: new Twin('carl') }
  for (const [index, step] of steps.entries()) {
    const twin = twins[step.on]
    twin.node.clock = NOW + step.skewHours * HOUR_MS + index
    switch (step.action) {
      case 'hear':
        twin.hear(twins[step.from])
        break
      case 'back up':
        twin.backUp()
        break
      case 'restore':
        twin.restore()
        break
      case 'appoint':
      case 'dismiss':
      case 'dismiss and discard':
        await twin.useKey(step.action, step.machine)
        break
      default:
        await twin.command(step.action, step.machine)
    }
    assertAgrees(twin.node.list, twin.view)
  }
  return Object.values(twins)
}

const anyNode = fc.constantFrom(...NODES)
const anywhere = { on: anyNode, skewHours: fc.integer({ min: -48, max: 48 }) }
const anyCommand = fc.record({
  ...anywhere,
  action: fc.constantFrom('admit', 'remove machine', 'remove person', 'undo machine', 'undo person'),
  machine: fc.constantFrom(...MACHINES)
})
const anyUseOfKey = fc.record({
  ...anywhere,
  action: fc.constantFrom('appoint', 'appoint', 'appoint', 'dismiss', 'dismiss', 'dismiss and discard'),
  machine: anyNode
})
const anySteps: fc.Arbitrary<Step[]> = fc.array(
  fc.oneof(
    { weight: 9, arbitrary: anyCommand },
    { weight: 3, arbitrary: anyUseOfKey },
    { weight: 5, arbitrary: fc.record({ ...anywhere, action: fc.constant('hear'), from: anyNode }) },
    { weight: 1, arbitrary: fc.record({ ...anywhere, action: fc.constantFrom('back up', 'restore') }) }
  ),
  { maxLength: 60, size: 'max' }
)

test('each node has the members and admins of the model, and so has one that gets their records in any order', async (t) => {
  t.log(`SWARM_SEED=${seed}`)
  const property = fc.asyncProperty(anySteps, fc.infiniteStream(fc.noBias(fc.nat())), async (steps, ranks) => {
    const twins = await play(steps)
    const records = [...new Set(twins.flatMap(({ node }) => node.list.share(true).records))]
    const shuffled = records
      .map((record) => ({ record, rank: Number(ranks.next().value) }))
      .sort((a, b) => a.rank - b.rank)
      .map(({ record }) => record)
    const observer = new MemberList(FOUNDED.keys)
    // A record that comes before its authority is refused, and the next round of a synchronization offers it again.
    for (const record of [...shuffled, ...shuffled]) observer.merge([record])
    assertAgrees(observer, new View(twins.flatMap(({ view }) => view.heard)))
    assert.deepEqual(observer.merge(records), [], 'a replay changes nothing')

    const atOnce = new MemberList(FOUNDED.keys)
    atOnce.merge(records)
    assert.equal(observer.share(true).digest, atOnce.share(true).digest)
  })
  await t.notThrowsAsync(fc.assert(property, { seed, numRuns: HISTORIES }))
})
