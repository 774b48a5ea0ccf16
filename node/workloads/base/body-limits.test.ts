import test from 'ava'
import { bodyLimits, setMemoryLimit } from './body-limits.ts'

const MIB = 2 ** 20

test.serial("the memory for request bodies follows a deputy's, and always holds the largest request", (t) => {
  t.teardown(() => setMemoryLimit(Infinity))
  const limitsMib = (nodeMib: number): number[] => {
    setMemoryLimit(nodeMib * MIB)
    return Object.values(bodyLimits()).map((bytes) => bytes / MIB)
  }
  t.deepEqual(limitsMib(Infinity), [512, 128])
  t.deepEqual(limitsMib(768), [128, 64])
  t.deepEqual(limitsMib(256), [64, 64])
})
