/** The store's version, which describes the whole data directory. `node/jobs/migrations/` raises it. */
import { type Database, section, SectionName, writeSynced } from './database.ts'
import { damagedStore, StoreError, StoreErrorCode } from './errors.ts'

/** The version that this code reads and writes. Raise it with each migration. */
export const STORE_VERSION = 4

/** The newest version of which the store may have data. A release refuses a store that is newer than its own. */
const VERSION_KEY = 'version'
/** The version of the data, while a migration is unfinished. */
const MIGRATING_KEY = 'migrating-from'

/** The version's key in a dump. */
export const VERSION_DUMP_KEY: string = `!${SectionName.meta}!${VERSION_KEY}`

/**
 * A store without a version is new, but the files beside it can be of any release, if a damaged store was moved away.
 * @throws StoreError newer, damaged
 */
export async function readDataVersion(db: Database, dir: string): Promise<number> {
  const stamps = await section(db, SectionName.meta).getMany([VERSION_KEY, MIGRATING_KEY])
  const [version = 1, migratingFrom] = stamps.map((stamp) => stamp && parseStamp(stamp, dir))
  if (version > STORE_VERSION) {
    throw new StoreError(
      StoreErrorCode.newer,
      `${dir} was written by a newer Swarm (store version ${version}, this one reads up to ${STORE_VERSION}). Update Swarm, or use another data directory (SWARM_DATA_DIR)`
    )
  }
  return migratingFrom ?? version
}

export async function writeDataVersion(db: Database, version: number): Promise<void> {
  const sublevel = section(db, SectionName.meta)
  await writeSynced(db, [
    { type: 'put', sublevel, key: VERSION_KEY, value: Buffer.from(String(STORE_VERSION)) },
    version === STORE_VERSION
      ? { type: 'del', sublevel, key: MIGRATING_KEY }
      : { type: 'put', sublevel, key: MIGRATING_KEY, value: Buffer.from(String(version)) }
  ])
}

function parseStamp(stamp: Uint8Array, dir: string): number {
  const text = Buffer.from(stamp).toString()
  const version = Number(text)
  if (Number.isSafeInteger(version) && version >= 1) return version
  throw damagedStore(dir, `its version stamp is ${JSON.stringify(text)}, which no version of Swarm writes`)
}
