import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import test, { type ExecutionContext } from 'ava'
import type { GpuRequest } from '../../../../protocol/messages/messages.ts'
import type { PinnedImage } from '../../../files/images/images.ts'
import type { JobSubmission } from '../../job.ts'
import { needs } from '../_network.ts'
import { withRequirementsText } from '../../snapshot.ts'
import { demandsOf, packCandidates } from './demands.ts'
import { rejectAlpineForGpuJob } from './image-demands.ts'

const archive = { sha256: 'a'.repeat(64), sizeBytes: 9 }

async function demands(t: ExecutionContext, asked: Partial<JobSubmission>, image?: PinnedImage) {
  const into = mkdtempSync(join(tmpdir(), 'swarm-demands-'))
  t.teardown(() => rmSync(into, { recursive: true, force: true }))
  const submission = { name: 'x', needs, command: ['python'], env: {}, source: { dir: '' }, ...asked } as JobSubmission
  const candidates = await packCandidates(await withRequirementsText(submission), into)
  const texts = candidates.map(({ packed }) => (packed === undefined ? undefined : readFileSync(packed.file, 'utf8')))
  return { all: demandsOf(submission, { archive, data: [], image, candidates }, 'me'), texts, into }
}

test('packages that were found are always asked for, first with the Python that they are made for', async (t) => {
  const { all, texts } = await demands(t, {
    packages: { text: 'torch==2.13.0\n', python: '3.12', otherPythons: ['3.13'] }
  })
  t.deepEqual(
    all.map((each) => [each.needs.python, each.requirements !== undefined]),
    [
      ['3.12', true],
      ['3.13', true],
      ['', true]
    ]
  )
  t.regex(texts[0] ?? '', /^torch==2\.13\.0\n/)
})

test('found packages that cannot be read are refused', async (t) => {
  await t.throwsAsync(demands(t, { packages: { text: '--find-links here\n' } }), { message: /--find-links here/ })
})

test('the Python and the requirements that the user names stay in every case', async (t) => {
  const folder = mkdtempSync(join(tmpdir(), 'swarm-demands-'))
  t.teardown(() => rmSync(folder, { recursive: true, force: true }))
  const requirements = join(folder, 'needs.txt')
  writeFileSync(requirements, 'jupyterlab')
  const packages = { text: 'tqdm\n', python: '3.12' }
  const { all, texts } = await demands(t, { requirements, packages, needs: { ...needs, python: '3.13' } })
  t.deepEqual(
    all.map((each) => each.needs.python),
    ['3.13']
  )
  t.regex(texts[0] ?? '', /^jupyterlab\n\ntqdm\n/)
  t.is((await demands(t, { requirements })).all.length, 1)
  t.is((await demands(t, {})).all[0]?.requirements, undefined)
})

const gpus: GpuRequest = { models: [], minMemoryGb: 0, maxMemoryGb: 0, count: 1 }
const imageWith = (config: PinnedImage['config']['config']) =>
  ({
    list: { digest: 'c'.repeat(64), sizeBytes: 100, bytes: new Uint8Array(3) },
    name: 'docker.io/library/x:1',
    digest: `sha256:${'d'.repeat(64)}`,
    host: 'docker.io',
    diskBytes: 250,
    config: { architecture: 'amd64', os: 'linux', config }
  }) as unknown as PinnedImage

test('a job in an image asks for its layers and processor, and for no packages, Python or Ray of the provider', async (t) => {
  const packages = { text: 'tqdm\n', python: '3.12' }
  const { all } = await demands(t, { packages, needs: { ...needs, python: '3.13' } }, imageWith({}))
  t.is(all.length, 1)
  t.like(all[0], { requirements: undefined, needs: { requirements: '', python: '', ray: 'none' } })
  const { all: own } = await demands(t, { needs: { ...needs, ray: '2.60' } }, imageWith({}))
  t.is(own[0]?.needs.ray, '2.60', 'the image has this Ray')
  t.deepEqual(all[0]?.needs.image, {
    list: 'c'.repeat(64),
    sizeBytes: 100,
    diskBytes: 250,
    host: 'docker.io',
    arch: 'x64'
  })
})

test('an image of NVIDIA names the CUDA version that the driver has to support, unless the user does', async (t) => {
  const image = imageWith({ Env: ['PATH=/bin', 'NVIDIA_REQUIRE_CUDA=cuda>=12.8 brand=tesla,driver>=535,driver<536'] })
  const minCuda = async (given: Partial<GpuRequest>, of = image) =>
    (await demands(t, { needs: { ...needs, gpus: { ...gpus, ...given } } }, of)).all[0]
  t.like(await minCuda({}), { needs: { gpus: { minCuda: '12.8' } }, driverReason: 'the image is built for CUDA 12.8' })
  t.like(await minCuda({ minCuda: '0' }), { needs: { gpus: { minCuda: '0' } }, driverReason: undefined })
  t.is((await minCuda({}, imageWith({})))?.needs.gpus?.minCuda, undefined)
  t.is((await demands(t, { needs }, image)).all[0]?.needs.gpus, undefined)
})

test('an image of Alpine gets no GPUs, because there is no CUDA for it', (t) => {
  for (const name of [
    'alpine:3.20',
    'alpine',
    'python:3.12-alpine',
    'python:3.12-alpine3.20@sha256:ab',
    'redis:alpine'
  ])
    t.throws(
      () => rejectAlpineForGpuJob({ name: `docker.io/library/${name}` }),
      { message: /CUDA does not support/ },
      name
    )
  for (const name of ['library/python:3.12-slim', 'frolvlad/alpine-glibc:latest', 'me/alpineski:1'])
    t.notThrows(() => rejectAlpineForGpuJob({ name: `docker.io/${name}` }), name)
})

test('only an MPI world across providers needs providers that can launch it', async (t) => {
  const dir = mkdtempSync(join(tmpdir(), 'swarm-demands-'))
  t.teardown(() => rmSync(dir, { recursive: true }))
  writeFileSync(join(dir, 'run.sh'), 'make\nmpirun ./a\n')
  const features = async (nodes: number, command: string[], env = {}) =>
    (await demands(t, { needs: { ...needs, nodes }, command, env, source: { dir } })).all[0].needs.features ?? []
  t.deepEqual(await features(2, ['bash', 'run.sh']), ['mpi'])
  t.deepEqual(await features(2, ['bash', '-c', 'cd a&&/usr/bin/mpiexec ./a']), ['mpi'])
  t.deepEqual(await features(1, ['mpirun', './a']), [])
  t.deepEqual(await features(2, ['mpirun', './a'], { SWARM_MPI: 'local' }), [])
  t.deepEqual(await features(2, ['python', 'mpirun.py']), [])
})

test('shared directories need a feature only across providers', async (t) => {
  const features = async (nodes: number, shared: string[]) =>
    (await demands(t, { needs: { ...needs, nodes }, shared })).all[0].needs.features ?? []
  t.deepEqual([await features(2, ['out']), await features(1, ['out']), await features(2, [])], [['shared'], [], []])
})

test('providers are asked to install another Ray, unless it is too old to run a cluster', async (t) => {
  const asked = async (job: Partial<JobSubmission>) =>
    (await demands(t, job)).all.map(({ needs }) => [needs.ray, needs.features ?? [], needs.requirements !== ''])
  const installed = ['', ['other-ray'], true]
  t.deepEqual(await asked({ needs: { ...needs, ray: '2.56.1' } }), [installed])
  t.deepEqual(await asked({ needs: { ...needs, ray: '' }, requirementsText: 'ray==2.56.1' }), [installed])
  t.deepEqual(await asked({ needs: { ...needs, ray: '2.60.1' } }), [installed])
  const packages = { text: 'ray\n# swarm: the project declares ray==2.56.1\n' }
  t.deepEqual(await asked({ needs: { ...needs, ray: '' }, packages }), [installed])
  const conda = { text: '', conda: {} } as NonNullable<JobSubmission['packages']>
  await t.throwsAsync(asked({ needs: { ...needs, ray: '2.53' }, packages: conda }), { message: /remove --ray 2\.53/ })
  t.deepEqual(await asked({ needs: { ...needs, ray: '2.49.1' } }), [['2.49.1', [], false]])
})
