/** AVA's `test` for files that need a Slurm cluster. */
import ava, { type ExecutionContext } from 'ava'
import { Site } from '../../rootless/site.ts'
import { SlurmCluster, slurmMissing } from './cluster.ts'

const missing = slurmMissing()

export const test = missing.length === 0 ? ava.serial : ava.serial.skip
export const NEEDS = `[needs root, Slurm${missing.length === 0 ? '' : `: no ${missing.join(', ')}`}]`

let site: Site | undefined

ava.after.always(async () => await site?.close())

/** Each test gets a new cluster. Those of one file share their caches. */
export async function clusterOf(t: ExecutionContext): Promise<SlurmCluster> {
  const cluster = await SlurmCluster.start((site ??= new Site()))
  t.teardown(() => cluster.vacate())
  return cluster
}
