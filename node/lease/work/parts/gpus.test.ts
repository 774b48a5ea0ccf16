import test from 'ava'
import type { GpuFault } from '../../gpus/faults.ts'
import { LeaseGpus } from './gpus.ts'

const unit = { unit: 'GPU-a', model: 'rtx4090', vramMib: 1, memoryGb: 24, claimed: false, cpus: 1, memoryMib: 1 }
const TEXT = "a GPU of this provider (rtx4090) failed, which is not the program's fault: the GPU has fallen off the bus"

/** A lease on GPU-a. What is in `unread` comes with the next look at the log. */
function lease() {
  const listeners = new Set<(fault: GpuFault) => void>()
  const unread: GpuFault[] = []
  const broken: string[] = []
  const end = new AbortController()
  const gpus = new LeaseGpus({
    gpuFaults: {
      subscribe(onFault) {
        listeners.add(onFault)
        return () => listeners.delete(onFault)
      },
      look: async () => unread.splice(0).forEach((fault) => listeners.forEach((tell) => tell(fault)))
    },
    effect: { units: [unit] },
    signal: end.signal,
    onBroken: (reason) => broken.push(reason)
  })
  return { gpus, unread, broken, end, listeners }
}

const fault = (id: string, isFatal: boolean) => ({ units: [id], reason: 'the GPU has fallen off the bus', isFatal })

test('a program that fails just after its GPU broke is not to blame', async (t) => {
  const { gpus, unread, broken, end, listeners } = lease()
  t.is(await gpus.whyFailed(), undefined)
  unread.push(fault('GPU-b', true))
  t.is(await gpus.whyFailed(), undefined, 'another GPU')
  unread.push(fault('GPU-a', false))
  t.is(await gpus.whyFailed(), TEXT)
  t.deepEqual(broken, [], 'the program could have gone on')
  end.abort()
  t.is(listeners.size, 0)
})

test('a lease ends at once if no program can go on with its GPU', async (t) => {
  const { gpus, unread, broken } = lease()
  unread.push(fault('GPU-a', true))
  await gpus.whyFailed()
  t.deepEqual(broken, [TEXT])
})
