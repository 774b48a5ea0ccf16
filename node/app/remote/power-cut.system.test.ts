import { execFile, spawnSync } from 'node:child_process'
import { mkdirSync, readFileSync, realpathSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { promisify } from 'node:util'
import test from 'ava'
import { lossesIn, STRACE } from '../../core/disk/_disk-model.ts'
import { scratch } from '../../files/data/_sets.ts'

const [strace = '', ...flags] = STRACE
const traced = spawnSync(strace, [...flags, 'true']).status === 0 ? test : test.skip

// Many files are synced in another way than a few.
for (const count of [2, 250])
  traced(`[needs strace] a power cut after a download of ${count} files from a host loses nothing`, async (t) => {
    const dir = realpathSync(await scratch(t))
    const source = join(dir, 'source')
    const trace = join(dir, 'trace')
    for (const folder of ['anna/out', 'anna/logs/empty']) mkdirSync(join(source, folder), { recursive: true })
    for (let number = 0; number < count; number++) writeFileSync(join(source, 'anna/out', `${number}.pt`), 'weights')
    const program = [process.execPath, join(import.meta.dirname, '_downloading.ts'), dir, source]
    // Calls through io_uring would not be in the record.
    const env = { ...process.env, UV_USE_IO_URING: '0' }
    await promisify(execFile)(strace, [...flags, '-o', trace, ...program], { env, cwd: dir })
    const losses = lossesIn(readFileSync(trace, 'utf8'))
    t.is(losses.size, count + 4)
    t.deepEqual([...new Set([...losses.values()].flat())], [])
  })
