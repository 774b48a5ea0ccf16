import test from 'ava'
import fc from 'fast-check'
import {
  admit,
  appoint,
  copyOf,
  deliver,
  invite,
  KEYS,
  keyOf,
  keysOf,
  listWith,
  NOW,
  publish,
  RECOVERY_KEY,
  remove
} from './_lab.ts'
import { draftAdmit, draftCharter } from './drafts.ts'
import { MemberList } from './list.ts'
import { type RecordId, signRecord } from './records.ts'

const HISTORIES = Number(process.env['SWARM_SEEDS'] ?? 150)
const seed = Number(process.env['SWARM_SEED'] ?? Date.now() % 2 ** 31)

const ADMINS = ['anna', 'ben', 'carl'] as const
type Admin = (typeof ADMINS)[number]
const anna = keyOf('anna')
const ben = keyOf('ben')
const carl = keyOf('carl')
const MACHINES = ['dora/laptop', 'dora/desk', 'eve/laptop', 'eve/desk', 'finn/laptop']

const personOf = (machine: string): string => machine.replace(/\/.*/, '')
const membersOf = (list: MemberList): string[] => [...list.roll.members.keys()].sort()

type Step =
  | { action: 'admit' | 'remove machine' | 'remove person'; by: Admin; machine: string }
  | { action: 'sync'; from: Admin; to: Admin }

/** The model knows what each admin has seen, and nothing about records. */
interface Decision {
  action: 'admit' | 'remove machine' | 'remove person'
  machine: string
  seen: ReadonlySet<Decision>
  /** Carl decided it in his first term, and the charter that dropped him did not keep it. */
  hasLapsed: boolean
}

function modelMembers(decisions: readonly Decision[]): string[] {
  const valid = decisions.filter(({ hasLapsed }) => !hasLapsed)
  const ends = ({ action, machine }: Decision, admitted: string): boolean =>
    action === 'remove person' ? personOf(machine) === personOf(admitted) : action !== 'admit' && machine === admitted
  const standing = valid.filter(
    ({ action, machine, seen }) => action === 'admit' && valid.every((each) => !ends(each, machine) || seen.has(each))
  )
  return [...new Set([...ADMINS, ...standing.map(({ machine }) => machine)])].map((each) => keyOf(each).peer).sort()
}

/** Three admins who hear of each other only in `sync` steps. Anna has the recovery key. */
class History {
  readonly decisions: Decision[] = []
  readonly nodes = { anna: newNode(), ben: newNode(), carl: newNode() }
  readonly #firstTerm = new Map<Decision, RecordId>()

  take(step: Step): void {
    if (step.action === 'sync') return this.#sync(step.from, step.to)
    const { action, by, machine } = step
    const { list, seen, charters } = this.nodes[by]
    if (by === 'carl' && charters === 2) return
    const { peer } = keyOf(machine)
    const name = personOf(machine)
    // Each decision has its own time, as equal ones would be one record.
    const common = { version: charters, madeAt: NOW + this.decisions.length }
    const { id } = publish(
      list,
      keyOf(by),
      action === 'admit'
        ? draftAdmit(list, { key: peer, name, invitation: '', madeAt: common.madeAt })
        : {
            kind: 'remove',
            ...common,
            ...(action === 'remove person' ? { name, keys: [] } : { name: '', keys: [peer] })
          }
    )
    const isFirstTerm = by === 'carl' && charters === 1
    const decision = { action, machine, seen: new Set(seen), hasLapsed: isFirstTerm }
    if (isFirstTerm) this.#firstTerm.set(decision, id)
    this.decisions.push(decision)
    seen.add(decision)
  }

  /** Keeps the first of his decisions that Anna knows. */
  dropCarl(keptCount: number): void {
    const { list, seen } = this.nodes.anna
    const kept = [...this.#firstTerm].filter(([decision]) => seen.has(decision)).slice(0, keptCount)
    for (const [decision] of kept) decision.hasLapsed = false
    appoint(list, [anna, ben], (record) => kept.every(([, id]) => id !== record.id))
    this.nodes.anna.charters++
  }

  reappointCarl(): void {
    appoint(this.nodes.anna.list, [anna, ben, carl])
    this.nodes.anna.charters++
  }

  #sync(from: Admin, to: Admin): void {
    const sender = this.nodes[from]
    const receiver = this.nodes[to]
    receiver.list.merge(sender.list.share(true).records)
    receiver.charters = Math.max(receiver.charters, sender.charters)
    for (const decision of sender.seen) receiver.seen.add(decision)
  }
}

function newNode(): { list: MemberList; seen: Set<Decision>; charters: number } {
  return { list: listWith(anna, ben, carl), seen: new Set(), charters: 1 }
}

const anyAdmin = fc.constantFrom(...ADMINS)
const anySteps: fc.Arbitrary<Step[]> = fc.array(
  fc.oneof(
    fc.record({
      action: fc.constantFrom('admit', 'admit', 'admit', 'remove machine', 'remove person'),
      by: anyAdmin,
      machine: fc.constantFrom(...MACHINES)
    }),
    fc.record({ action: fc.constant('sync'), from: anyAdmin, to: anyAdmin })
  ),
  { maxLength: 20, size: 'max' }
)
const ORDERS = ADMINS.flatMap((first) => {
  const others = ADMINS.filter((each) => each !== first)
  return [others, others.toReversed()].map((rest) => [first, ...rest])
})

test('any order of delivery gives the members of the model, and replay changes nothing', (t) => {
  t.log(`SWARM_SEED=${seed}`)
  const property = fc.property(anySteps, fc.nat(4), anySteps, anySteps, (before, keptCount, between, after) => {
    const history = new History()
    for (const step of before) history.take(step)
    const outdated = copyOf(history.nodes.carl.list)
    history.dropCarl(keptCount)
    for (const step of between) history.take(step)
    history.reappointCarl()
    for (const step of after) history.take(step)

    const expected = modelMembers(history.decisions).join()
    const digests = ORDERS.map((order) => {
      const merged = new MemberList(KEYS)
      const lists = order.map((admin) => history.nodes[admin].list)
      for (const list of lists) merged.merge(list.share(true).records)
      if (membersOf(merged).join() !== expected) throw new Error(`other members in the order ${order.join()}`)
      const replayed = [...lists, outdated].flatMap((list) => merged.merge(list.share(true).records))
      if (replayed.length > 0) throw new Error(`a replay added records in the order ${order.join()}`)
      return merged.share(true).digest
    })
    return new Set(digests).size === 1
  })
  t.notThrows(() => fc.assert(property, { seed, numRuns: HISTORIES }))
})

test('a removal beats a concurrent admission and invitation, even of a machine that its admin never saw', (t) => {
  const annas = listWith(anna, ben)
  admit(annas, anna, keyOf('laptop').peer, 'eve')
  const bens = copyOf(annas)
  remove(annas, anna, 'eve', [keyOf('laptop').peer])
  admit(bens, ben, keyOf('desk').peer, 'eve')
  invite(bens, ben, keyOf('invitation').peer, 'eve')
  deliver(annas, bens)
  deliver(bens, annas)
  for (const { roll } of [annas, bens]) t.deepEqual([...roll.machinesOf('eve'), ...roll.openInvites(NOW)], [])

  admit(bens, ben, keyOf('phone').peer, 'eve')
  deliver(bens, annas)
  t.like(annas.roll.machinesOf('eve'), [{ peer: keyOf('phone').peer }])
  t.is(annas.roll.machinesOf('eve').length, 1, 'a later admission brings back no other machine')
})

test('of two charters with one version, all nodes choose the same', (t) => {
  const one = listWith(anna)
  const other = copyOf(one)
  appoint(one, [ben])
  appoint(other, [carl])
  const original = copyOf(one)
  deliver(other, one)
  deliver(original, other)
  t.deepEqual(membersOf(one), membersOf(other))
  t.is(membersOf(one).length, 1)
})

test('admins cannot remove or appoint each other, and members sign nothing', (t) => {
  const list = listWith(anna, ben)
  admit(list, anna, carl.peer, 'carl')
  remove(list, anna, '', [ben.peer])
  publish(list, anna, draftCharter(list, { admins: [anna.peer], madeAt: NOW }))
  admit(list, carl, keyOf('eve').peer, 'eve')
  remove(list, carl, 'carl')
  t.deepEqual(membersOf(list), [anna.peer, ben.peer, carl.peer].sort())
})

test("a record with another's signature, or for another network, is ignored", (t) => {
  const list = listWith(anna)
  const draft = draftAdmit(list, { key: ben.peer, name: 'ben', invitation: '', madeAt: NOW })
  const charter = draftCharter(list, { admins: [ben.peer], madeAt: NOW })
  const records = [
    signRecord(draft, { peer: anna.peer, sign: ben.sign }, KEYS),
    signRecord(draft, anna, keysOf(keyOf('another recovery key'))),
    signRecord(charter, { peer: RECOVERY_KEY.peer, sign: ben.sign }, KEYS)
  ]
  t.deepEqual(list.merge(records), [])
  t.is(list.merge([signRecord(draft, anna, KEYS)]).length, 1, 'the forgery does not block the real record')
})
