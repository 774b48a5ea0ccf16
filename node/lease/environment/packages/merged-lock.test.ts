import test from 'ava'
import { architectureOf, mergeLocks } from './merged-lock.ts'
import { formatLock, parseLock } from './requirements.ts'

const [A, B, C] = ['a', 'b', 'c'].map((digit) => digit.repeat(64)) as [string, string, string]
const entry = (name: string, version: string, hash: string) => ({ name, version, marker: '', hashes: [hash] })

test('a lock for several architectures has all wheels of a package, and markers where they differ', (t) => {
  const x86 = [entry('numpy', '2', A), entry('pure', '1', C), entry('torch', '2.9', A), entry('nvidia-nccl', '1', A)]
  const arm = [entry('numpy', '2', B), entry('pure', '1', C), entry('torch', '2.8', B)]
  const text = formatLock(
    mergeLocks(
      new Map([
        ['x86_64', x86],
        ['aarch64', arm]
      ])
    )
  )
  t.deepEqual(text.trim().split('\n'), [
    `numpy==2 --hash=sha256:${A} --hash=sha256:${B}`,
    `nvidia-nccl==1 ; platform_machine == "x86_64" --hash=sha256:${A}`,
    `pure==1 --hash=sha256:${C}`,
    `torch==2.8 ; platform_machine == "aarch64" --hash=sha256:${B}`,
    `torch==2.9 ; platform_machine == "x86_64" --hash=sha256:${A}`
  ])
  t.is(parseLock(text).length, 5)
  t.is(architectureOf('constructor'), undefined)
})
