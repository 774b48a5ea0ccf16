/** AVA's `test` for files whose tests share one cluster. */
import ava, { type ExecutionContext } from 'ava'
import { Kubernetes, kubernetesMissing } from './cluster.ts'
import { Release } from './release.ts'

const missing = kubernetesMissing()

export const test = missing.length === 0 ? ava.serial : ava.serial.skip
export const NEEDS = `[needs root, Kubernetes${missing.length === 0 ? '' : `: no ${missing.join(', ')}`}]`

let shared: Promise<Kubernetes> | undefined

ava.after.always(async () => await (await shared)?.close())

export function clusterOf(t: ExecutionContext): Promise<Kubernetes> {
  t.timeout(900_000)
  return (shared ??= Kubernetes.start())
}

/** The test fails if `helm uninstall` leaves a pod. */
export async function releaseOf(t: ExecutionContext, name: string, values: object = {}): Promise<Release> {
  const release = await Release.install(await clusterOf(t), name, values)
  t.teardown(() => release.uninstall())
  return release
}
