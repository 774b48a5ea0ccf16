/**
 * Bundles this clone's CLI. `swarm start` runs this when the sources have changed. Until then, the CLI runs from
 * source. Usage: node scripts/bundle-cli.ts
 */
import { mkdirSync, readdirSync, realpathSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { stampListing } from '../node/core/code/changes.ts'
import {
  CLONE_BUNDLES,
  type CliBuild,
  CURRENT_BUILD,
  currentBuild,
  findCliBundle
} from '../node/core/code/cli-bundle.ts'
import { ownFiles } from '../node/core/code/files.ts'
import { isIntact, recordIntegrity } from '../node/core/code/integrity.ts'
import { bootId, pathOf, stamp } from '../node/core/code/stamps.ts'
import { withFileLock } from '../node/core/disk/file-lock.ts'
import { replaceFileSync } from '../node/core/disk/replace-file.ts'
import { syncTree } from '../node/core/disk/sync.ts'
import { bundleCommands } from './bundle.ts'
import { ROOT } from './root.ts'

/** Older builds are kept because a running command may still load chunks from one. */
const KEPT_BUILDS = 3
/** npm rewrites this file with every installation. */
const INSTALLED_PACKAGES = 'node_modules/.package-lock.json'

async function makeBuild(bundles: string): Promise<void> {
  if (findCliBundle(ROOT) !== undefined) return
  const unchecked = currentBuild(ROOT)
  if (unchecked !== undefined && isIntact(join(bundles, unchecked.folder), true))
    return publish(bundles, { folder: unchecked.folder, stamps: unchecked.stamps })
  const builds = readdirSync(bundles).filter((name) => /^\d+$/.test(name))
  for (const name of builds.toSorted().slice(0, 1 - KEPT_BUILDS)) rmSync(join(bundles, name), { recursive: true })
  const folder = String(Date.now())
  // Record the file stamps (metadata that reveals a change) first, so that an edit during the build marks it as stale.
  const sourceStamps = stampListing(ROOT, ownFiles({ root: ROOT, isPackage: false }), false)
  const packagesStamp = stamp(ROOT, INSTALLED_PACKAGES)
  const { inputs } = await bundleCommands(ROOT, 'node/app/cli/entry.ts', join(bundles, folder))
  const build: CliBuild = { folder, stamps: [packagesStamp, ...sourceStamps.filter((each) => pathOf(each) in inputs)] }
  // The clone's package.json does not apply under node_modules, so the bundle needs its own.
  writeFileSync(join(bundles, folder, 'package.json'), JSON.stringify({ type: 'module' }))
  recordIntegrity(join(bundles, folder))
  // On Linux, a flush would make the start wait for every other program's writes.
  if (bootId() === '') await syncTree(join(bundles, folder))
  publish(bundles, { ...build, unflushedIn: bootId() })
}

function publish(bundles: string, build: CliBuild): void {
  replaceFileSync(join(bundles, CURRENT_BUILD), JSON.stringify(build), { mode: 0o644, isDurable: false })
}

const bundles = join(ROOT, CLONE_BUNDLES)
mkdirSync(bundles, { recursive: true })
// A bundle finds its clone by a relative path, so skip bundling if node_modules is a symlink into another clone.
if (realpathSync(bundles) !== bundles) process.exit()
// If several nodes start at once, one builds and this script exits for the others.
await withFileLock(
  join(bundles, 'lock'),
  async () => await makeBuild(bundles),
  () => process.exit()
)
