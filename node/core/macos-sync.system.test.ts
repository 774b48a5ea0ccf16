import { execFileSync, spawnSync } from 'node:child_process'
import { existsSync, mkdtempSync, readFileSync, realpathSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import test, { type ExecutionContext } from 'ava'
import { ACKNOWLEDGED, lossesIn, STRACE } from './disk/_disk-model.ts'

const [strace = '', ...flags] = STRACE
const traced = spawnSync(strace, [...flags, 'true']).status === 0 && existsSync('/usr/bin/perl') ? test : test.skip

/** Stores 300 files with the macOS branches, and returns the system calls. */
function storeOnMac(t: ExecutionContext, ...moreFlags: string[]): string {
  const dir = realpathSync(mkdtempSync(join(tmpdir(), 'swarm-sync-')))
  t.teardown(() => rmSync(dir, { recursive: true, force: true }))
  const program = `
    import fs from 'node:fs'
    import { moveIntoPlace } from ${JSON.stringify(new URL('disk/sync.ts', import.meta.url).href)}
    Object.defineProperty(process, 'platform', { value: 'darwin' })
    const dir = process.cwd()
    fs.mkdirSync(dir + '/new/deep', { recursive: true })
    for (let n = 0; n < 300; n++) fs.writeFileSync(dir + '/new/deep/file ' + n, 'x')
    await moveIntoPlace(dir + '/new', dir + '/result')
    fs.writeSync(1, '${ACKNOWLEDGED}' + dir + '/result')`
  const argv = [...flags, ...moreFlags, '-o', 'trace', process.execPath, '--input-type=module', '-e', program]
  execFileSync(strace, argv, { cwd: dir, env: { ...process.env, UV_USE_IO_URING: '0' }, stdio: 'pipe' })
  return readFileSync(join(dir, 'trace'), 'utf8')
}

traced('[needs strace and perl] on macOS, each of many files is synced before one flush of the drive', (t) => {
  const trace = storeOnMac(t)
  t.deepEqual([...lossesIn(trace).values()], [[]])
  // Only the calls of Node.js flush the drive: one before the rename, and one after it.
  const pids = trace.match(/^\d+(?= +fsync)/gm) ?? []
  t.deepEqual(
    pids.map((pid) => pid !== pids[0]),
    [...Array<boolean>(302).fill(false), true, true]
  )
})

traced('[needs strace and perl] on macOS, a failed sync among many is reported', (t) => {
  t.throws(() => storeOnMac(t, '-e', 'inject=fsync:error=EIO:when=250'), { message: /EIO: fsync failed/ })
})
