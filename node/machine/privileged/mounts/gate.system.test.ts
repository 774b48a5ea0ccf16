import { mkdirSync, readFileSync, truncateSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import test from 'ava'
import { unavailableReason } from '../_lab.ts'
import { Sandboxes } from '../_sandboxes.ts'
import { gateProblem } from './gate.ts'
import { childrenOf, commandLine, isAlive, signalProcess } from '../host/process-table.ts'
import { until } from '../host/wait.ts'

const reason = (await unavailableReason()) || (await gateProblem()) || ''
const real = reason === '' ? test.serial : test.serial.skip
const NEEDS = `[needs root, bubblewrap, fanotify${reason === '' ? '' : `: ${reason}`}]`
const REFUSED = 'cat: /data/late: Input/output error\n'

const sandboxes = new Sandboxes('g')
const { privileged, state } = sandboxes

test.after.always(() => sandboxes.close())

/** A sandbox whose `/data` has a complete file, and the file `late` with a hole, which is held. */
async function held(folder: string) {
  const data = join(state.path, folder)
  const late = join(data, 'late')
  mkdirSync(data, { mode: 0o755 })
  writeFileSync(join(data, 'here'), 'here')
  writeFileSync(late, '')
  truncateSync(late, 4)
  const job = await sandboxes.create({ argv: ['/bin/sleep', '600'], binds: [{ hostDir: data, inside: '/data' }] })
  const wanted: string[] = []
  let breaks = 0
  const gate = await privileged.makeGate(job.name, Promise.resolve(), {
    onWanted: (path) => void wanted.push(path),
    onBroken: () => void (breaks += 1)
  })
  await gate.hold([late])
  const guard = childrenOf(process.pid).findLast(({ pid }) => commandLine(pid).join().includes('gate.py'))!
  const read = async (name: string) => await sandboxes.sh(job.name, `cat /data/${name}`)
  /** Starts to read `late`, and resolves once that waits. */
  const wait = async () => {
    const ended = read('late')
    await until(() => wanted.length > 0, 30_000)
    return { ended }
  }
  const processes = [guard, ...childrenOf(guard.pid)]
  const hasEnded = async (): Promise<boolean> => await until(() => !processes.some(isAlive), 30_000)
  return { ...job, late, gate, wanted, read, wait, processes, hasEnded, breaks: () => breaks }
}

real(
  `${NEEDS} names and sizes are there from the start, and a program waits for a file until it is complete`,
  async (t) => {
    const { name, late, gate, wanted, read, wait, hasEnded } = await held('names')
    t.is((await sandboxes.sh(name, 'stat -c "%n %s" /data/*')).output, '/data/here 4\n/data/late 4\n')
    t.is((await read('here')).output, 'here')
    const reading = [await wait(), await wait()]
    t.deepEqual(wanted, [late], 'told once, and only for the file that is not complete')
    t.is(readFileSync(late, 'latin1'), '\0\0\0\0', 'the host itself does not wait')
    writeFileSync(late, 'late', { flag: 'r+' })
    gate.release(late)
    for (const { ended } of reading) t.is((await ended).output, 'late')
    gate.open()
    t.true(await hasEnded(), 'nothing runs once all files are complete')
    t.is((await read('late')).output, 'late')
  }
)

real(`${NEEDS} a refused wait ends with an error, and complete files can still be read`, async (t) => {
  const { gate, read, wait, breaks } = await held('refused')
  const { ended } = await wait()
  gate.refuse()
  t.like(await ended, { output: REFUSED, code: 1 })
  t.is((await read('late')).output, REFUSED)
  t.is((await read('here')).output, 'here')
  t.is(breaks(), 0)
})

for (const [index, victim] of ['guard', 'listener'].entries())
  real(`${NEEDS} if the gate's ${victim} is killed, no program reads a hole`, async (t) => {
    const { gate, late, read, wait, processes, breaks } = await held(victim)
    const { ended } = await wait()
    t.true(signalProcess(processes[index]!, 'SIGKILL'))
    t.true(await until(() => breaks() === 1, 30_000))
    gate.refuse()
    t.is((await ended).output, REFUSED)
    t.is((await read('late')).output, REFUSED)
    t.is(readFileSync(late, 'latin1'), '\0\0\0\0', 'the host itself is not refused')
  })

real(`${NEEDS} programs that wait do not hold up the end of their sandbox, and the gate ends with it`, async (t) => {
  const { wait, destroy, hasEnded, breaks } = await held('ended')
  const { ended } = await wait()
  await destroy()
  t.is((await ended).output, '')
  t.true(await hasEnded())
  t.is(breaks(), 0)
})
