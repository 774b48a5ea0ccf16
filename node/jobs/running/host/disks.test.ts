import test from 'ava'
import { JobDisks } from './disks.ts'

/** Each top-level directory is a disk. */
function disksOf(freeGib: Record<string, number>, leaveFreeGib: number): JobDisks {
  return new JobDisks({ dataDir: '/data/node', leaveFreeGib }, async (dir) => {
    const name = dir.split('/')[1]!
    return { dir, device: Object.keys(freeGib).indexOf(name), freeMib: freeGib[name]! * 1024 }
  })
}

test("nothing is offered while the jobs' disk is below the reserve, and its size does not limit datasets", async (t) => {
  const freeGib = { data: 1000, var: 59 }
  const disks = disksOf(freeGib, 70)
  await disks.find('/var/tmp', [])
  t.deepEqual([await disks.offeredMib(900_000), disks.full], [0, '/var/tmp'])
  freeGib.var = 71
  t.deepEqual([await disks.offeredMib(900_000), disks.full], [900_000, undefined])
})

test('each other disk is watched once, and one that is too small for the reserve stops no job', async (t) => {
  const disks = disksOf({ data: 1000, home: 100, tmp: 8 }, 70)
  await disks.find('/data/tmp', ['/home/layers', '/home/tmp', '/tmp'])
  t.deepEqual([disks.watched, disks.unwatched], [['/home/layers'], ['/tmp']])
  t.is(await disks.offeredMib(900_000), 900_000)
})

test('with the default reserve, a small disk for jobs stops none, and a large one is watched', async (t) => {
  for (const freeGib of [0.1, 3, 50]) {
    const disks = disksOf({ data: 1000, var: freeGib }, 0)
    await disks.find('/var/tmp', [])
    t.deepEqual([disks.watched, disks.unwatched], freeGib === 50 ? [['/var/tmp'], []] : [[], ['/var/tmp']])
    t.is(await disks.offeredMib(900_000), 900_000)
  }
})
