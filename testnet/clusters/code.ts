/** The code that the clusters' nodes run. */
import { join } from 'node:path'
import { useCopy } from '../../node/core/code/copies.ts'
import { stateDir } from '../../node/core/config/paths.ts'
import { versionLine } from '../../node/core/installation.ts'
import { CLONE } from '../rootless/site.ts'

let copy: Promise<string> | undefined

/**
 * Returns the bundled copy of this clone that root's nodes use. Otherwise a node would make a new copy
 * in each home and on each new host.
 */
export async function bundledCopy(): Promise<string> {
  copy ??= useCopy({ root: CLONE, isPackage: false }, join(stateDir(), 'running'), versionLine)
  return await copy
}
