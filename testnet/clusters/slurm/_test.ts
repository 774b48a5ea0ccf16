/** AVA's `test` for files that need a Slurm cluster. */
import ava, { type ExecutionContext } from 'ava'
import { SlurmCluster, slurmMissing } from './cluster.ts'

const missing = slurmMissing()

export const test = missing.length === 0 ? ava.serial : ava.serial.skip
export const NEEDS = `[needs root, Slurm${missing.length === 0 ? '' : `: no ${missing.join(', ')}`}]`

export async function clusterOf(t: ExecutionContext): Promise<SlurmCluster> {
  const cluster = await SlurmCluster.start()
  t.teardown(() => cluster.close())
  return cluster
}
