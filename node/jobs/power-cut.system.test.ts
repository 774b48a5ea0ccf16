import { execFile, spawnSync } from 'node:child_process'
import { mkdtempSync, readFileSync, realpathSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { promisify } from 'node:util'
import test from 'ava'
import { lossesIn, STRACE } from '../core/disk/_disk-model.ts'

const [strace = '', ...flags] = STRACE
const traced = spawnSync(strace, [...flags, 'true']).status === 0 ? test : test.skip

traced(
  '[needs strace] settings, keys, bans, submitted jobs and results are on the disk once acknowledged',
  async (t) => {
    const dir = realpathSync(mkdtempSync(join(tmpdir(), 'swarm-power-')))
    t.teardown(() => rmSync(dir, { recursive: true, force: true }))
    const trace = join(dir, 'trace')
    const program = join(import.meta.dirname, '_acknowledging.ts')
    // Calls through io_uring would not be in the record.
    const env = { ...process.env, UV_USE_IO_URING: '0' }
    const { stdout } = await promisify(execFile)(strace, [...flags, '-o', trace, process.execPath, program, dir], {
      env
    })
    const losses = lossesIn(readFileSync(trace, 'utf8'))
    t.is(losses.size, stdout.trim().split('\n').length)
    const unsynced = join(dir, 'unsynced')
    t.deepEqual(
      [...losses].filter(([, lost]) => lost.length > 0),
      [[unsynced, [`bytes of ${unsynced}`, `name of ${unsynced}`]]],
      'only the one plain write is lost'
    )
  }
)
