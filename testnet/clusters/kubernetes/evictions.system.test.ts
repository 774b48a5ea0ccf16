/** Pods of the chart are evicted, replaced and killed while they have jobs. */
import { mkdirSync } from 'node:fs'
import { join } from 'node:path'
import { output } from '../../rootless/command.ts'
import { clusterOf, NEEDS, releaseOf, test } from './_test.ts'
import { eventually, type Kubernetes, NODE } from './cluster.ts'
import { plainPod } from './images.ts'
import { type Release, RUN_ON_GPU_ARGS } from './release.ts'

/** Saves only at SIGTERM, so it counts only graceful stops. */
const COUNTER = `
import os, signal, sys
signal.pthread_sigmask(signal.SIG_BLOCK, {signal.SIGTERM})
stops = int(open('state.json').read()) if os.path.exists('state.json') else 0
print('stops', stops, flush=True)
if stops < int(sys.argv[1]):
    signal.sigwait({signal.SIGTERM})
    with open('state.json', 'w') as file: file.write(str(stops + 1))
`

async function startCounter({ laptop }: Release, stops: number) {
  await laptop.write({ 'main.py': COUNTER })
  const job = (
    await laptop.ok(...RUN_ON_GPU_ARGS, '-d', '--min-nodes', '1', '--', 'python', 'main.py', String(stops))
  ).trim()
  const reaches = (count: number) =>
    eventually(`stop ${count}`, async () => (await laptop.swarm('job', 'logs', job)).stdout.includes(`stops ${count}`))
  await reaches(0)
  return { reaches, end: () => laptop.swarm('job', 'wait', job) }
}

test(`${NEEDS} a job saves and resumes after a rolling update, preemption and a drain`, async (t) => {
  const lab = await releaseOf(t, 'evicted')
  const { cluster } = lab
  const counter = await startCounter(lab, 3)

  await lab.upgrade({ podAnnotations: { revision: '2' } })
  await counter.reaches(1)

  await cluster.apply(plainPod('own-work', 4))
  await cluster.wait('pod/own-work', 'condition=Ready')
  await cluster.kubectl('delete', 'pod/own-work')
  await counter.reaches(2)

  await cluster.kubectl('drain', NODE, '--delete-emptydir-data', '--timeout=5m')
  await cluster.kubectl('uncordon', NODE)
  await counter.reaches(3)
  t.like(await counter.end(), { code: 0 })
})

test(`${NEEDS} a busy provider survives an upgrade and a crash of its pool, which later releases it`, async (t) => {
  const lab = await releaseOf(t, 'crash')
  const { cluster, laptop } = lab
  const job = (await laptop.ok(...RUN_ON_GPU_ARGS, '-d', '--', 'sh', '-c', 'echo began; sleep 900')).trim()
  await eventually('the job', async () => (await laptop.swarm('job', 'logs', job)).stdout.includes('began'))
  const provider = () =>
    cluster.kubectl('get', 'pod/crash-0-0', '-o', 'jsonpath={.metadata.uid}{.metadata.deletionTimestamp}')
  const before = await provider()

  await lab.upgrade({ providers: 3, pool: { idle: '2s' } })
  await cluster.kubectl('rollout', 'status', 'deploy/crash-pool', '--timeout=5m')
  const id = await cluster.kubectl('get', ...(await lab.pods('pool')), '-o', 'jsonpath={..containerID}')
  await output(cluster.command('ctr', '-n', 'k8s.io', 'task', 'kill', '-s', 'KILL', id.replace('containerd://', '')))
  await eventually('its report', async () => (await lab.pool().catch(() => undefined))?.providers.length === 1)
  t.is(await provider(), before)

  await laptop.ok('job', 'stop', job)
  await lab.untilNoPods()
})

async function addDisk(cluster: Kubernetes, name: string): Promise<void> {
  const path = join(cluster.folder, name)
  mkdirSync(path)
  const nodeSelectorTerms = [{ matchExpressions: [{ key: 'kubernetes.io/hostname', operator: 'Exists' }] }]
  const spec = {
    capacity: { storage: '200Gi' },
    accessModes: ['ReadWriteOnce'],
    local: { path },
    nodeAffinity: { required: { nodeSelectorTerms } }
  }
  await cluster.apply({ apiVersion: 'v1', kind: 'PersistentVolume', metadata: { name }, spec })
}

test(`${NEEDS} with a persistent cache, a replaced pod is the same node`, async (t) => {
  const cluster = await clusterOf(t)
  await addDisk(cluster, 'cache')
  const lab = await releaseOf(t, 'kept', { providers: 1, pool: { enabled: false }, cache: { persistent: true } })
  const log = async () => {
    await cluster.wait('pod/kept-0', 'condition=Ready')
    return await cluster.kubectl('logs', 'kept-0')
  }
  const peer = /kept-0 +12D3\w+/.exec(await log())?.[0] ?? 'no peer ID'
  await cluster.kubectl('delete', 'pod/kept-0')
  t.regex(await log(), new RegExp(peer))
  t.notRegex(await log(), /other users/)
  t.like(await lab.run('true'), { code: 0 })
})

test(`${NEEDS} a persistent pool keeps its peer ID when its token is renewed`, async (t) => {
  const cluster = await clusterOf(t)
  await addDisk(cluster, 'pool')
  const pool = { persistent: true }
  const lab = await releaseOf(t, 'same', { pool })
  const peer = async () => {
    await cluster.kubectl('rollout', 'status', 'deploy/same-pool', '--timeout=5m')
    return /same +(12D3\w+)/.exec(await cluster.kubectl('logs', 'deploy/same-pool'))?.[1]
  }
  const before = (await peer()) ?? 'no peer ID'
  const { token } = await lab.laptop.json<{ token: string }>('token', 'create', '--mine')
  await lab.upgrade({ pool, joinToken: token })
  t.is(await peer(), before)
  await lab.laptop.ok('token', 'revoke', lab.token)
  const { code, stderr } = await lab.run('true')
  t.is(code, 0, stderr)
})
