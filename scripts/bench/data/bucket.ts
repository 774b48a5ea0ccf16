/**
 * `s3_over_rclone`: the time to list 1 GB in SeaweedFS and download it into a lease's directory through presigned URLs,
 * divided by the time of `rclone copy`. `s3_over_rclone_unchecked` turns off rclone's MD5 check, since Swarm computes
 * no MD5 either.
 */
import { randomBytes } from 'node:crypto'
import { mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { arrive } from '../../../node/files/buckets/_arrive.ts'
import { SEAWEED_MISSING, startSeaweed } from '../../../node/files/buckets/_seaweed.ts'
import { Buckets } from '../../../node/files/buckets/buckets.ts'
import type { Bench } from '../bench.ts'

const ROUNDS = 3
const SHARDS = 10
const SHARD_BYTES = 100e6
const DATASET = { url: 's3://lab/set' }

export const bench: Bench = {
  measurements: [
    { name: 's3_over_rclone', unit: 'ratio', goal: 1.2, better: 'less' },
    { name: 's3_over_rclone_unchecked', unit: 'ratio', better: 'less' }
  ],
  missing: () => SEAWEED_MISSING,
  run: async (report) => {
    await using cleanup = new AsyncDisposableStack()
    const dir = await mkdtemp(join(tmpdir(), 'swarm-bench-bucket-'))
    cleanup.defer(async () => await rm(dir, { recursive: true, force: true }))
    const { login, rclone, stop } = await startSeaweed()
    cleanup.defer(stop)
    for (let shard = 0; shard < SHARDS; shard++) {
      await writeFile(join(dir, 'shard'), randomBytes(SHARD_BYTES))
      await rclone(['copyto', join(dir, 'shard'), `s3:lab/set/${shard}`])
    }
    const buckets = new Buckets({ dataDir: dir })
    cleanup.defer(() => buckets.close())
    buckets.logins.set([DATASET.url], login)
    // Swarm's own download, then rclone with and without its checksum.
    const downloaders: Array<(targetDir: string) => Promise<unknown>> = [
      async (targetDir) =>
        await arrive(await buckets.holding(DATASET, await buckets.list(DATASET)), targetDir, [login.endpoint]),
      async (targetDir) => await rclone(['copy', 's3:lab/set', targetDir]),
      async (targetDir) => await rclone(['copy', '--ignore-checksum', 's3:lab/set', targetDir])
    ]
    const rounds: number[][] = []
    for (let round = 0; round <= ROUNDS; round++) {
      const ms: number[] = []
      for (const offset of downloaders.keys()) {
        const downloaderIndex = (round + offset) % downloaders.length
        const targetDir = await mkdtemp(join(dir, 'into-'))
        const startMs = performance.now()
        await downloaders[downloaderIndex]!(targetDir)
        ms[downloaderIndex] = Math.round(performance.now() - startMs)
        await rm(targetDir, { recursive: true })
      }
      report(
        `${round === 0 ? 'warm-up' : `round ${round}`}: Swarm ${ms[0]} ms, rclone ${ms[1]} ms, unchecked ${ms[2]} ms`
      )
      if (round > 0) rounds.push(ms)
    }
    const ratiosAgainst = (downloaderIndex: number): number[] => rounds.map((ms) => ms[0]! / ms[downloaderIndex]!)
    return { s3_over_rclone: ratiosAgainst(1), s3_over_rclone_unchecked: ratiosAgainst(2) }
  }
}
