import test from 'ava'
import { diskSpace, type Kernel, setWindowsDrive, windowsDriveWarnings } from './disk.ts'

const WSL = '6.6.87.2-microsoft-standard-WSL2'
const disk = (type: number, freeGib: number, totalGib: number) => ({
  type,
  bsize: 2 ** 30,
  bavail: freeGib,
  blocks: totalGib,
  files: 1000,
  ffree: 900
})
const drive = (freeGib: number, totalGib = 500) => ({ ...disk(0x01021997, freeGib, totalGib), files: 9, ffree: 9 })
type Mounts = Record<string, ReturnType<typeof disk>>

const CASES: Array<{ title: string; release?: string; setting?: string; mounts: Mounts; gib: [number, number] }> = [
  { title: 'in WSL, the Windows drive limits the space', mounts: { '/mnt/c': drive(20) }, gib: [20, 500] },
  { title: 'a larger Windows drive adds none', mounts: { '/mnt/c': drive(3000, 4000) }, gib: [950, 1000] },
  { title: 'without /mnt/c, the drivers tell', mounts: { '/usr/lib/wsl/drivers': drive(20) }, gib: [20, 500] },
  { title: 'a drive that cannot be measured is left out', mounts: { '/mnt/c': drive(0, 0) }, gib: [950, 1000] },
  {
    title: 'the configured drive counts instead of C:',
    setting: '/mnt/d',
    mounts: { '/mnt/c': drive(20), '/mnt/d': drive(300, 800) },
    gib: [300, 800]
  },
  {
    title: 'a file system that is not on the virtual disk keeps its own space',
    mounts: { '/data': drive(300, 800), '/mnt/c': drive(20) },
    gib: [300, 800]
  },
  { title: 'outside WSL, /mnt/c means nothing', release: '6.12.0', mounts: { '/mnt/c': drive(20) }, gib: [950, 1000] }
]

for (const { title, release = WSL, setting, mounts, gib } of CASES)
  test.serial(title, async (t) => {
    setWindowsDrive(setting)
    const all: Mounts = { '/data': disk(0xef53, 950, 1000), ...mounts }
    const kernel: Kernel = {
      release: () => release,
      statfs: async (dir) => all[dir] ?? (await Promise.reject(new Error('ENOENT')))
    }
    const { freeMib, totalMib, freeFiles } = await diskSpace('/data', kernel)
    t.deepEqual([freeMib / 1024, totalMib / 1024], gib)
    t.is(freeFiles, all['/data']?.ffree ?? 0)
  })

test.serial('the owner is warned about a configured drive that the node cannot see', (t) => {
  setWindowsDrive('/nonexistent/d')
  t.regex(windowsDriveWarnings().join(), /cannot see \/nonexistent\/d/)
  setWindowsDrive('/')
  t.deepEqual(windowsDriveWarnings(), [])
})
