import { mkdtemp, rm, stat, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import test, { type ExecutionContext } from 'ava'
import { MAX_LOG_MIB, watchDisks } from './disk-watch.ts'

/** Watches a lease on a disk with 100 GB, of which 40 are free. */
async function watch(t: ExecutionContext, usedMib: () => number, watches = { clearingUntil: 0 }, ownersFreeMib = 0) {
  const logDir = await mkdtemp(join(tmpdir(), 'swarm-disk-'))
  const stop = new AbortController()
  t.teardown(async () => {
    stop.abort()
    await rm(logDir, { recursive: true, force: true })
  })
  const disk = { freeMib: 40_000, freeFiles: 900_000, cachedMib: 0, checks: 0, failed: '' }
  const { look } = await watchDisks({
    dir: logDir,
    name: '0123456789',
    logDir,
    privileged: { diskUsageMib: async () => usedMib() },
    onFull: (error) => {
      disk.failed = error.message
    },
    signal: stop.signal,
    spaceOf: async () => {
      disk.checks += 1
      return { freeMib: disk.freeMib, totalMib: 100_000, freeFiles: disk.freeFiles, totalFiles: 1_000_000 }
    },
    makeRoom: async () => {
      disk.freeMib += disk.cachedMib
      disk.cachedMib = 0
    },
    checkMs: 2,
    watches,
    ownersFreeMib
  })
  // The watch does not keep the process alive, so the test has to.
  const yieldToEventLoop = (): Promise<void> => new Promise((resolve) => void setImmediate(resolve))
  const moreChecks = async (count: number): Promise<void> => {
    for (const end = disk.checks + count; disk.checks < end; ) await yieldToEventLoop()
  }
  const full = async (): Promise<string> => {
    while (disk.failed === '') await yieldToEventLoop()
    return disk.failed
  }
  return { disk, logDir, full, moreChecks, look }
}

const FULL = [
  [
    'a lease that filled the disk is ended, and the message says how much it has taken',
    35_000,
    'freeMib',
    6_000,
    4_900,
    /full except for a reserve of 5000 MiB, and this lease uses 35000 MiB/
  ],
  [
    'a lease is ended if the disk has no room for more files',
    1,
    'freeFiles',
    60_000,
    40_000,
    /inodes for only 40000 more files/
  ]
] as const

for (const [title, usedMib, resource, enough, tooFew, message] of FULL) {
  test(title, async (t) => {
    const { disk, full, moreChecks } = await watch(t, () => usedMib)
    disk[resource] = enough
    await moreChecks(5)
    t.is(disk.failed, '')
    disk[resource] = tooFew
    t.regex(await full(), message)
  })
}

test('a lease with small folders is ended only if the disk stays full for three checks', async (t) => {
  const { disk, full, moreChecks } = await watch(t, () => 10)
  disk.freeMib = 100
  await moreChecks(1)
  disk.freeMib = 30_000
  await moreChecks(5)
  t.is(disk.failed, '')
  disk.freeMib = 100
  t.regex(await full(), /this lease uses 10 MiB/)
})

test('a program that fails on a full disk is told so at once, also while the files of another lease are removed', async (t) => {
  const { disk, look } = await watch(t, () => 3, { clearingUntil: Infinity })
  t.is(await look(), undefined)
  disk.freeMib = 100
  t.regex((await look())?.message ?? '', /^the disk of this host is full/)
  t.is(disk.failed, '')
})

const onLinux = process.platform === 'linux' ? test : test.skip

onLinux('[needs Linux] any large log is trimmed, and its lease continues', async (t) => {
  const { disk, logDir, moreChecks } = await watch(t, () => 0)
  const file = join(logDir, 'ray.log')
  await writeFile(file, Array<Buffer>(MAX_LOG_MIB + 1).fill(Buffer.alloc(2 ** 20, 1)))
  await moreChecks(3)
  t.is(disk.failed, '')
  t.true((await stat(file)).blocks * 512 < 73 * 2 ** 20)
})

test('while the files of a lease that filled the disk are removed, other leases are not ended', async (t) => {
  const watches = { clearingUntil: 0 }
  const culprit = await watch(t, () => 35_000, watches)
  const other = await watch(t, () => 3, watches)
  culprit.disk.freeMib = 100
  t.regex(await culprit.full(), /this lease uses 35000 MiB/)
  other.disk.freeMib = 100
  await other.moreChecks(10)
  t.is(other.disk.failed, '')
  watches.clearingUntil = 0
  t.regex(await other.full(), /this lease uses 3 MiB/)
})

test('a lease leaves the owner what he wants for himself', async (t) => {
  const { disk, full } = await watch(t, () => 11_000, undefined, 30_000)
  disk.freeMib = 29_000
  t.regex(await full(), /full except for a reserve of 30000 MiB/)
})

test('volumes are evicted before a lease is ended for a full disk', async (t) => {
  const { disk, moreChecks } = await watch(t, () => 35_000)
  Object.assign(disk, { freeMib: 100, cachedMib: 30_000 })
  await moreChecks(5)
  t.like(disk, { failed: '', cachedMib: 0 })
})

test('a lease is ended when it fills another disk than that of the data directory', async (t) => {
  const freeMib: Record<string, number> = { data: 90_000, scratch: 40_000 }
  const full = Promise.withResolvers<Error>()
  const alive = setInterval(() => {}, 1000)
  t.teardown(() => clearInterval(alive))
  const { look } = await watchDisks({
    dir: 'data',
    otherDisks: ['scratch'],
    logDir: '',
    name: '0123456789',
    privileged: { diskUsageMib: async () => 0 },
    checkMs: 2,
    watches: { clearingUntil: 0 },
    ownersFreeMib: 30_000,
    signal: new AbortController().signal,
    onFull: full.resolve,
    spaceOf: async (dir) => ({ freeMib: freeMib[dir]!, totalMib: 100_000, freeFiles: 0, totalFiles: 0 })
  })
  t.is(await look(), undefined)
  freeMib['scratch'] = 29_000
  t.regex((await full.promise).message, /reserve of 30000 MiB/)
  t.truthy(await look())
})
