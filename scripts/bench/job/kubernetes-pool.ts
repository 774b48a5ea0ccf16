/**
 * The time from `swarm run` on a pool that is scaled to zero until the program's first line, minus the startup time of
 * an empty pod.
 */
import { execa } from 'execa'
import { Kubernetes, kubernetesMissing } from '../../../testnet/clusters/kubernetes/cluster.ts'
import { plainPod } from '../../../testnet/clusters/kubernetes/images.ts'
import { Release, RUN_ON_GPU_ARGS } from '../../../testnet/clusters/kubernetes/release.ts'
import type { Bench } from '../bench.ts'

const ROUNDS = 3

export const bench: Bench = {
  measurements: [{ name: 'kubernetes_pool_start_more_s', unit: 's', goal: 10, better: 'less' }],
  missing: () => kubernetesMissing().join(', ') || undefined,
  run: async (report) => {
    const cluster = await Kubernetes.start()
    try {
      const release = await Release.install(cluster, 'lab', { cpus: 2, pool: { idle: '2s' } })
      const overheadsS: number[] = []
      for (let round = 0; round < ROUNDS; round++) {
        const podS = await emptyPodSeconds(cluster)
        const jobS = await firstLineSeconds(release)
        report(`empty pod ${podS.toFixed(1)} s, first line ${jobS.toFixed(1)} s`)
        overheadsS.push(jobS - podS)
        await release.untilNoPods()
      }
      return { kubernetes_pool_start_more_s: overheadsS }
    } finally {
      await cluster.close()
    }
  }
}

async function emptyPodSeconds(cluster: Kubernetes): Promise<number> {
  await cluster.apply(plainPod('empty', 1))
  const startMs = performance.now()
  await cluster.wait('pod/empty', 'condition=Ready')
  const seconds = (performance.now() - startMs) / 1000
  await cluster.kubectl('delete', 'pod/empty')
  return seconds
}

async function firstLineSeconds({ laptop }: Release): Promise<number> {
  const [program = '', ...args] = laptop.command([
    'swarm',
    ...RUN_ON_GPU_ARGS,
    '--',
    'python',
    '-c',
    'print("first line")'
  ])
  const startMs = performance.now()
  let seconds: number | undefined
  for await (const line of execa(program, args, { stdin: 'ignore', timeout: 300_000 }))
    if (line.endsWith('first line')) seconds ??= (performance.now() - startMs) / 1000
  if (seconds === undefined) throw new Error('the job printed nothing')
  return seconds
}
