import test from 'ava'
import { RayError, RayErrorCode } from '../../runtime/errors.ts'
import type { LeaseFiles } from './files.ts'
import type { LeaseReports } from './reports.ts'
import { LeaseResults, type LeaseResultsOptions } from './results.ts'

const OUTPUT = { sha256: 'output', sizeBytes: 6 }
const NOTE = { sha256: 'note', sizeBytes: 2 }
const full = (): Error => Object.assign(new Error('ENOSPC: no space left on device, write'), { code: 'ENOSPC' })

/** The results of a lease whose output is packed by `pack`, on a disk that has room for a note or not. */
function resultsWith(
  pack: (withoutWork: string) => Promise<void>,
  more: Partial<LeaseResultsOptions> & { hasRoomForNote?: boolean } = {}
) {
  const notes: string[] = []
  const files = {
    keepOutput: async () => OUTPUT,
    keepLoss: async (note: string) => {
      if (more.hasRoomForNote === false) throw full()
      notes.push(note)
      return NOTE
    }
  } as unknown as LeaseFiles
  const reports = {
    emit: () => {},
    timeStep: async (_: string, work: () => Promise<unknown>) => await work()
  } as unknown as LeaseReports
  const results = new LeaseResults({
    effect: { units: [] },
    name: 'job' as never,
    files,
    reports,
    privileged: { oomKills: async () => 0 },
    ray: { packOutput: async ({ withoutWork = '' }) => (await pack(withoutWork)) as never },
    maxOutputBytes: () => 100,
    over: new AbortController().signal,
    roomMs: 0,
    ...more
  })
  return { results, notes }
}

test('an output waits for room on a full disk, and comes with the working directory', async (t) => {
  const asked: string[] = []
  const pack = async (withoutWork: string): Promise<void> => {
    if (asked.push(withoutWork) < 3) throw full()
  }
  const { results, notes } = resultsWith(pack, { roomMs: 60_000 })
  t.is(await results.keepOutput(), OUTPUT)
  t.deepEqual([asked, notes.length, results.lost], [['', '', ''], 0, ''])
})

test('an output comes back without the working directory if that cannot be packed', async (t) => {
  const asked: string[] = []
  const pack = async (withoutWork: string): Promise<void> => {
    asked.push(withoutWork)
    if (withoutWork === '') throw new RayError(RayErrorCode.packFailed, 'the packer exited with 1')
  }
  const { results, notes } = resultsWith(pack)
  t.is(await results.keepOutput(), OUTPUT)
  t.deepEqual([asked, notes], [['', 'the packer exited with 1'], []])
})

test('an output waits no longer than its node does', async (t) => {
  const closing = new AbortController()
  const pack = async (): Promise<void> => {
    closing.abort()
    throw full()
  }
  const { results, notes } = resultsWith(pack, { roomMs: 3_600_000, over: closing.signal })
  t.is(await results.keepOutput(), NOTE)
  t.deepEqual(notes, ['all of $SWARM_OUTPUT: ENOSPC: no space left on device, write'])
})

test('without room for a note, the lease itself says why its output is lost, also if it is stopped again', async (t) => {
  const failures = [full(), full(), new RayError(RayErrorCode.notPrepared, 'no sandbox')]
  const pack = async (): Promise<void> => {
    throw failures.shift() ?? new Error('packed too often')
  }
  const { results } = resultsWith(pack, { hasRoomForNote: false })
  for (let stop = 0; stop < 2; stop++) {
    t.is(await results.keepOutput(), undefined)
    t.is(results.lost, 'ENOSPC: no space left on device, write')
  }
})

test('default backups give way before the working directory is left out, however long packing took', async (t) => {
  let hasBackup = true
  const makeRoom = async (): Promise<boolean> => hasBackup && !(hasBackup = false)
  const asked: string[] = []
  const pack = async (withoutWork: string): Promise<void> => {
    asked.push(withoutWork)
    if (hasBackup) throw full()
  }
  t.is(await resultsWith(pack, { saved: { stores: { makeRoom } } }).results.keepOutput(), OUTPUT)
  t.deepEqual(asked, ['', ''])
})
