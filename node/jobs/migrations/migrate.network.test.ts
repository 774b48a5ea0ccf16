/** Migrates what every release has stored. `app/http/released-data/` compares the results with the releases' answers. */
import { spawn } from 'node:child_process'
import { hash } from 'node:crypto'
import { once } from 'node:events'
import { cpSync, globSync, readdirSync, readFileSync, rmSync } from 'node:fs'
import { dirname, join, relative } from 'node:path'
import { createInterface } from 'node:readline'
import test from 'ava'
import { Level } from 'level'
import { decodeSnapshot } from '../../core/store/snapshot.ts'
import { STORE_VERSION } from '../../core/store/version.ts'
import { networkOf, type Release, RELEASES, unpackOld } from '../_released.ts'
import { migrateDirectory } from './_directories.ts'

const MAIN = join(import.meta.dirname, '_interrupted-main.ts')
const TIMEOUT_MS = 240_000
/** The data of a release needs a migration once the store's version has risen above its own. */
const STORE_VERSIONS: Partial<Record<Release, number>> = { '0.9.0': 4 }
const TO_MIGRATE = RELEASES.filter((release) => STORE_VERSIONS[release] !== STORE_VERSION)

async function recordsIn(dataDir: string): Promise<Record<string, unknown>> {
  await using db = new Level<string, Buffer>(join(dataDir, 'store'), { valueEncoding: 'buffer' })
  const entries = await db.iterator().all()
  return Object.fromEntries(
    entries.map(([key, value]) => [key, key.startsWith('!snapshots!') ? decodeSnapshot(value) : String(value)])
  )
}

/** The digests of the files beside the store, without the drafts that a crash leaves. */
function filesIn(dataDir: string): Record<string, string> {
  const entries = readdirSync(dataDir, { recursive: true, withFileTypes: true }).filter((entry) => entry.isFile())
  const paths = entries.map(({ parentPath, name }) => relative(dataDir, join(parentPath, name)))
  const kept = paths.filter((path) => !path.startsWith('store/') && !path.endsWith('.new'))
  return Object.fromEntries(kept.map((path) => [path, hash('sha256', readFileSync(join(dataDir, path)))]))
}

/** The directories of a release's nodes, and of their deputies. */
function dataDirsIn(dir: string): string[] {
  return globSync(['*/store', '*/deputies/*/home/node/store'], { cwd: dir }).map((store) => join(dir, dirname(store)))
}

for (const release of TO_MIGRATE) {
  test(`the data of ${release} loses no record, and kill -9 during its migration changes nothing`, async (t) => {
    t.timeout(TIMEOUT_MS)
    const network = networkOf(release)
    // A deputy comes after its host, whose copies then lack those of the deputy.
    const dataDirs = dataDirsIn(await unpackOld(t, release)).sort()
    const child = spawn(process.execPath, [MAIN, network, ...dataDirs], { stdio: ['pipe', 'pipe', 'inherit'] })
    t.teardown(() => void child.kill('SIGKILL'))
    const exited = once(child, 'exit')
    const [line] = await Promise.race([once(createInterface(child.stdout), 'line'), exited])
    child.kill('SIGKILL')
    t.deepEqual(await exited, [null, 'SIGKILL'])

    for (const dataDir of dataDirs) {
      const records = await recordsIn(`${dataDir}.whole`)
      const files = filesIn(`${dataDir}.whole`)
      t.like(records, { '!meta!version': String(STORE_VERSION), '!meta!migrating-from': undefined })
      const gone = Object.keys(await recordsIn(dataDir)).filter((key) => !(key in records))
      t.deepEqual(
        gone.filter((key) => !/^!(journal|snapshots|receipt-times!!complete)/.test(key)),
        []
      )
      const copies = (JSON.parse(line) as string[]).filter((copy) => copy.startsWith(`${dataDir}.`))
      t.true(copies.length > 3)
      for (const copy of copies) {
        await migrateDirectory(copy, network)
        t.deepEqual(await recordsIn(copy), records, copy)
        t.deepEqual(filesIn(copy), files, copy)
      }
    }
  })

  test(`the files of ${release} are converted once, also if the store is moved away before or after`, async (t) => {
    const network = networkOf(release)
    for (const dataDir of dataDirsIn(await unpackOld(t, release))
      .sort()
      .reverse()) {
      const early = `${dataDir}.early`
      cpSync(dataDir, early, { recursive: true })
      await migrateDirectory(dataDir, network)
      const files = filesIn(dataDir)
      for (const dir of [early, dataDir]) {
        rmSync(join(dir, 'store'), { recursive: true })
        await migrateDirectory(dir, network)
        t.deepEqual(filesIn(dir), files, dir)
      }
    }
  })
}
