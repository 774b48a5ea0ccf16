/** What a job that finds no provider learns about the nodes that there are. */
import { join } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import test from 'ava'
import { NO_REQUIREMENTS } from '../../../../protocol/messages/messages.ts'
import { scratch, writeSet } from '../../../files/data/_sets.ts'
import { digestOf, layerOf, miniImage } from '../../../files/images/_mini-image.ts'
import { testRegistry } from '../../../files/images/_registry.ts'
import { pinJob } from '../../snapshot.ts'
import { writeProgram } from '../../../files/images/file/_builder.ts'
import type { JobFunnel, JobSubmission } from '../../job.ts'
import { needs, TestNetwork, unit } from '../_network.ts'
import { swarmVersion } from '../../../core/installation.ts'

test('the funnel counts providers with other GPUs, in other regions and paused ones, but no mere requester', async (t) => {
  const network = await TestNetwork.create(t, { program: async () => 0 })
  const provider = await network.start('one', 'provider')
  await network.start('bystander', 'requester')
  const requester = await network.start('asker', 'requester')
  await provider.provider.set({ allow: [requester.peer] })
  const funnelOf = async (more: Partial<JobSubmission['needs']>, waitMs = 0): Promise<JobFunnel> => {
    const submission = await network.submission(undefined, { needs: { ...needs, nodes: 1, ...more }, waitMs })
    return (await requester.wait((await requester.submit(submission)).job)).funnel
  }
  const reasons = ({ seen, refusals }: JobFunnel) => [seen, ...refusals.map(({ code, count }) => `${count} ${code}`)]
  t.is((await funnelOf({}, 60_000)).bids, 1)
  const gpus = { models: ['h100'], minMemoryGb: 0, maxMemoryGb: 0, count: 1 }
  t.deepEqual(reasons(await funnelOf({ gpus })), [1, '1 gpu-model'])
  t.deepEqual(reasons(await funnelOf({ region: 'mars' })), [1, '1 region'])
  t.like(await requester.providers({ ...needs, archiveBytes: 0, gpus }), { seen: 1, matched: 0 })
  provider.provider.pause({ forMs: 3_600_000 })
  const paused = await funnelOf({})
  t.deepEqual(reasons(paused), [1, '1 draining'])
  t.like(paused, { asked: 1, answered: 1 })
})

test.serial('a Dockerfile is built for the architecture of the providers that the node finds', async (t) => {
  const network = await TestNetwork.create(t, { program: async () => 0 })
  const versions = { swarm: swarmVersion(), ray: '2.60.0', python: '3.11', arch: 'arm64', images: true }
  await network.start('one', 'provider', { settings: { units: [unit], diskMib: 10_000, versions } })
  const requester = await network.start('asker', 'requester')
  const submission = await network.submission(undefined, { needs: { ...needs, nodes: 1 }, waitMs: 60_000 })
  await requester.wait((await requester.submit(submission)).job)
  const folder = await scratch(t)
  await writeSet(folder, { Dockerfile: 'FROM x' })
  writeProgram(join(folder, 'bin'), 'docker', '#!/bin/sh\necho "$2"; exit 1')
  const { PATH } = process.env
  process.env['PATH'] = join(folder, 'bin')
  t.teardown(() => void (process.env['PATH'] = PATH))
  await t.throwsAsync(requester.pinImage(folder), { message: /: --platform=linux\/arm64\n/ })
})

test('jobs and workloads get the arm64 variant of an image only if no x86-64 provider fits', async (t) => {
  const registry = await testRegistry()
  t.teardown(() => registry.close())
  const x64 = miniImage([layerOf({ a: '' })])
  const arm = miniImage([layerOf({ a: '' })], { architecture: 'arm64' })
  const image = registry.push('both', arm, x64)
  const network = await TestNetwork.create(t, { program: async () => 0 })
  const provide = async (arch: string, cpus: number) => {
    const versions = { swarm: swarmVersion(), ray: '2.60.0', python: '3.11', arch, images: true }
    return await network.start(arch, 'provider', {
      settings: { units: [{ ...unit, cpus }], diskMib: 10_000, versions }
    })
  }
  await provide('x64', 2)
  const { peer } = await provide('arm64', 8)
  const requester = await network.start('asker', 'requester')
  while ((await requester.providers(NO_REQUIREMENTS)).providers.length < 2) await delay(100)
  await requester.data.add('patients', await writeSet(join(network.dir, 'patients'), { rows: 'private' }), peer)
  const rows = [
    { cpus: 1, variant: arm, more: { data: [{ name: 'patients' }] } },
    { cpus: 1, variant: x64 },
    { cpus: 4, variant: arm },
    { cpus: 16, variant: x64 },
    { cpus: 1, variant: arm, more: { only: peer } }
  ]
  for (const { cpus, variant, more } of rows) {
    const job = await network.submission(undefined, {
      needs: { ...needs, nodes: 1, cpus },
      image,
      dryRun: true,
      ...more
    })
    const digest = new RegExp(digestOf(variant.manifest))
    t.regex((await pinJob(requester, job, join(network.dir, 'copies'))).image ?? '', digest)
    t.regex(JSON.stringify((await requester.submit(job)).image), digest)
    const rerun = async (earlier: string) =>
      (await pinJob(requester, job, join(network.dir, 'copies'), undefined, { image: earlier })).image ?? ''
    for (const { manifest } of [x64, arm])
      t.regex(await rerun(`${image}@${digestOf(manifest)}`), new RegExp(digestOf(manifest)))
    t.regex(await rerun(`${image}@sha256:${'0'.repeat(64)}`), digest, 'the tag has moved')
  }
})
