import { join } from 'node:path'
import test from 'ava'
import { unavailableReason } from '../../_lab.ts'
import { leftovers } from '../../_leftovers.ts'
import { gateProblem } from '../../mounts/gate.ts'
import { monitorOf } from './_monitor.ts'

const reason = (await unavailableReason()) || (await gateProblem()) || ''
const real = reason === '' ? test.serial : test.serial.skip
const NEEDS = `[needs root, bubblewrap, fanotify${reason === '' ? '' : `: ${reason}`}]`

const SCENARIOS = [
  ['_good-node.ts', 'programs', 'programs have their input, output, signals and exit codes'],
  ['_good-node.ts', 'streams', 'connections, listeners and streams work, with their resets, and end with the job'],
  ['_good-node.ts', 'gate', 'a program waits for a file until the node releases it'],
  ['_good-node.ts', 'crash', 'nothing is left of a node that is killed during its calls'],
  ['_bad-node.ts', 'badArguments', 'each bad argument is refused, and the job still works'],
  ['_bad-node.ts', 'swaps', 'a link that replaces a directory during or between calls is not followed']
] as const

for (const [file, scenario, title] of SCENARIOS)
  real(`${NEEDS} through the monitor, ${title}`, async (t) => {
    const { ended, close, owner, stateDir } = await monitorOf(t, join(import.meta.dirname, file), scenario)
    t.deepEqual(await ended, { ending: scenario === 'crash' ? 'SIGKILL' : 0, stderr: '' })
    await close()
    t.deepEqual(await leftovers({ owner, stateDir, ready: true }), [])
  })
