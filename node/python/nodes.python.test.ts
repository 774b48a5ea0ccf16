/**
 * Tests how long Ray Train's controller waits after the loss of a node (`_swarm_ray/nodes.py`), with a double of the clock.
 */
import { execFileSync } from 'node:child_process'
import { fileURLToPath } from 'node:url'
import test from 'ava'

/**
 * Simulates a cluster and prints how long the wait took. The second argument has the nodes from each second on, as
 * `{second: {id: [alive, answers]}}`.
 */
const PROGRAM = `
import importlib.util, json, sys
spec = importlib.util.spec_from_file_location("_nodes", sys.argv[1])
module = importlib.util.module_from_spec(spec)
spec.loader.exec_module(module)
story = [(float(at), state) for at, state in json.loads(sys.argv[2]).items()]
time = [0.0]
def state():
    return [each for at, each in story if at <= time[0]][-1]
def nodes():
    return [{"NodeID": name, "Alive": alive} for name, (alive, _) in state().items()]
def sleep(seconds):
    time[0] += seconds
module.wait_for_lost_nodes(nodes, lambda node: state()[node["NodeID"]][1], lambda: time[0], sleep)
print(round(time[0], 1))
`
const FILE = fileURLToPath(new URL('_swarm_ray/nodes.py', import.meta.url))

type Story = Record<string, Record<string, [alive: boolean, answers: boolean]>>

const waitedS = (story: Story): number =>
  Number(execFileSync('python3', ['-I', '-c', PROGRAM, FILE, JSON.stringify(story)], { encoding: 'utf8' }))

test('there is no wait if all nodes answer, or if Ray already counts the lost one as dead', (t) => {
  t.is(waitedS({ 0: { a: [true, true], b: [true, true] } }), 0)
  t.is(waitedS({ 0: { a: [true, true], b: [false, false] } }), 0)
})

test('if a node does not answer, the wait ends when Ray counts it as dead', (t) => {
  t.is(waitedS({ 0: { a: [true, true], b: [true, false] }, 3: { a: [true, true], b: [false, false] } }), 3)
})

test('the wait ends if the node answers again, and after a limit in any case', (t) => {
  t.is(waitedS({ 0: { a: [true, true], b: [true, false] }, 2: { a: [true, true], b: [true, true] } }), 2)
  const never = waitedS({ 0: { b: [true, false] } })
  t.true(never >= 11 && never < 20, `longer than Ray needs to count a silent node as dead: ${never} s`)
})
