import test from 'ava'
import { testScenario } from '../sim/_world.ts'
import { UNCONSTRAINED_NODE, type Scenario } from '../sim/scenario/scenario.ts'
import { presenceOf, SHOWN_NODES, shownNodes } from './presence.ts'

const classes = (...counts: number[]): Scenario =>
  testScenario(1, {
    population: counts.map((count, index) => ({ ...UNCONSTRAINED_NODE, name: `class ${index}`, count }))
  })

test('a report shows nodes of every class, and not only the first ones', (t) => {
  const [homes = [], labs = []] = shownNodes(classes(1000, 20))
  t.is(homes.length + labs.length, SHOWN_NODES)
  t.true(homes.length > labs.length && labs.length >= 10)
  t.true(homes.some((node) => node > 500) && homes.every((node) => node < 1000))
  t.true(labs.every((node) => node >= 1000 && node < 1020))
  t.deepEqual(shownNodes(classes(3, 2)), [
    [0, 1, 2],
    [3, 4]
  ])
  t.true(shownNodes(classes(100, 1, 1)).every((nodes) => nodes.length > 0))
  t.is(shownNodes(classes(...Array<number>(100).fill(5))).flat().length, SHOWN_NODES)
})

test('sessions are those of the nodes that were asked for', (t) => {
  const event = (atMs: number, node: number, kind: 'up' | 'crash') => ({ t: atMs, node, event: kind, identity: 0 })
  const schedule = {
    format: 'swarm-churn/1' as const,
    model: 'none',
    seed: 1,
    nodes: 4,
    durationMs: 10,
    classes: [],
    zones: [],
    online: [0, 3],
    events: [event(2, 3, 'crash'), event(4, 1, 'up'), event(5, 3, 'up')]
  }
  t.deepEqual(presenceOf(schedule, [3, 1, 2], 8), [
    [
      [0, 2],
      [5, 8]
    ],
    [[4, 8]],
    []
  ])
})
