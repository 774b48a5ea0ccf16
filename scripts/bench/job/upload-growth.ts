/**
 * `upload_time_growth`, `upload_memory_growth`: the CPU time and added peak memory per file for 50,000 files (800 MB in
 * total), divided by the values for 5,000 files. A child process packs the files, repacks them after an edit, and
 * rebuilds the second archive from the first one and a delta.
 */
import { execFileSync } from 'node:child_process'
import { appendFileSync, mkdtempSync, rmSync } from 'node:fs'
import { open } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { PackCache, SETTLE_MS } from '../../../node/files/archive/pack-cache.ts'
import { packDirectory } from '../../../node/files/archive/pack.ts'
import { projectFile, served, writeProject } from '../../../node/files/transfer/upload/_projects.ts'
import { receiveDifference } from '../../../node/files/transfer/upload/difference.ts'
import { listingOf } from '../../../node/files/transfer/upload/listing.ts'
import type { Bench } from '../bench.ts'

type PackMetrics = Record<'packMs' | 'repackMs' | 'rebuildMs' | 'addedMib' | 'sentBytes', number>

export const bench: Bench = {
  measurements: [
    { name: 'upload_time_growth', unit: 'ratio', goal: 1, better: 'less' },
    { name: 'upload_memory_growth', unit: 'ratio', goal: 1, better: 'less' }
  ],
  run: async (report) => {
    const perFile = (files: number): { time: number; memory: number } => {
      const into = mkdtempSync(join(tmpdir(), 'swarm-bench-'))
      try {
        writeProject(join(into, 'project'), files)
        const line = execFileSync(process.execPath, [import.meta.filename, into], { encoding: 'utf8' })
        report(`${files} files: ${line}`)
        const { packMs, repackMs, rebuildMs, addedMib } = JSON.parse(line) as PackMetrics
        return { time: (packMs + repackMs + rebuildMs) / files, memory: addedMib / files }
      } finally {
        rmSync(into, { recursive: true })
      }
    }
    const few = perFile(5000)
    const many = perFile(50_000)
    return { upload_time_growth: [many.time / few.time], upload_memory_growth: [many.memory / few.memory] }
  }
}

/** Runs in the child process. `into` is the temporary directory that holds the project and receives the archives. */
async function measure(into: string): Promise<PackMetrics> {
  const dir = join(into, 'project')
  const cache = new PackCache(() => Date.now() + SETTLE_MS)
  const rssBefore = process.memoryUsage.rss()
  const [first, packMs] = await withCpuMs(async () => await packDirectory(dir, { into, cache }))
  appendFileSync(projectFile(dir, 1237), 'one more line\n')
  const [second, repackMs] = await withCpuMs(async () => await packDirectory(dir, { into, cache }))
  await using handle = await open(first.file)
  const base = { handle, listing: (await listingOf(first.file)) as Buffer }
  const [[{ isComplete }, sentBytes], rebuildMs] = await withCpuMs(
    async () =>
      await served(
        second.file,
        async (channel) => await receiveDifference(channel, second, base, join(into, 'rebuilt'))
      )
  )
  if (!isComplete) throw new Error('the rebuilt archive is wrong')
  const addedMib = Math.round((process.resourceUsage().maxRSS * 1024 - rssBefore) / 2 ** 20)
  return { packMs, repackMs, rebuildMs, addedMib, sentBytes }
}

async function withCpuMs<T>(work: () => Promise<T>): Promise<[T, number]> {
  const startUsage = process.cpuUsage()
  const result = await work()
  const { user, system } = process.cpuUsage(startUsage)
  return [result, Math.round((user + system) / 1000)]
}

if (import.meta.main) process.stdout.write(JSON.stringify(await measure(process.argv[2] ?? '')))
