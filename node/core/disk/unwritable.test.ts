import { execFile, spawnSync } from 'node:child_process'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { promisify } from 'node:util'
import test from 'ava'
import { diskProblem } from './unwritable.ts'

const mounting = spawnSync('unshare', ['-rm', 'true']).status === 0 ? test : test.skip

test('a usable disk has no problem, nor has a file system without a size', (t) => {
  t.is(diskProblem(join(tmpdir(), 'not', 'made', 'yet')), undefined)
  t.is(diskProblem('/proc/swarm'), undefined)
})

mounting('[needs user namespaces] a read-only disk, a full one and one without inodes are named', async (t) => {
  const dir = mkdtempSync(join(tmpdir(), 'swarm-unwritable-'))
  t.teardown(() => rmSync(dir, { recursive: true }))
  const disks = { ro: 'ro', full: 'size=4k', inodes: 'nr_inodes=2' }
  const mounts = Object.entries(disks).map(([name, how]) => `mkdir ${name} && mount -t tmpfs -o ${how} none ${name}`)
  const program = `
    const { diskProblem } = await import(${JSON.stringify(import.meta.resolve('./unwritable.ts'))})
    for (const disk of ['ro', 'full', 'inodes']) console.log(diskProblem(disk + '/data')?.problem)`
  const words = ['-rm', 'sh', '-c', `${mounts.join(' && ')} && exec "$@"`, 'sh', process.execPath]
  const { stdout } = await promisify(execFile)('unshare', [...words, '--input-type=module', '-e', program], {
    cwd: dir
  })
  t.deepEqual(stdout.trim().split('\n'), [
    'the disk of ro/data is read-only',
    'the disk of full/data is full',
    'the disk of inodes/data is full: it has no free inodes'
  ])
})
