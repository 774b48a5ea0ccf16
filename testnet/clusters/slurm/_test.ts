/** AVA's `test` for files that need a Slurm cluster. */
import ava, { type ExecutionContext } from 'ava'
import { refreshCliBundle } from '../../../node/app/cli/own-copy.ts'
import { Site } from '../../rootless/site.ts'
import { SlurmCluster, slurmMissing } from './cluster.ts'

const missing = slurmMissing()

export const test = missing.length === 0 ? ava.serial : ava.serial.skip
export const NEEDS = `[needs root, Slurm${missing.length === 0 ? '' : `: no ${missing.join(', ')}`}]`

let site: Site | undefined

ava.after.always(async () => await site?.close())

/** Each test gets a new cluster, which boots in about a second. Those of one file share their caches. */
export async function clusterOf(t: ExecutionContext): Promise<SlurmCluster> {
  // The cluster's users cannot write to the clone, so their commands would run from source.
  await refreshCliBundle()
  const cluster = await SlurmCluster.start((site ??= new Site()))
  t.teardown(() => cluster.vacate())
  return cluster
}
