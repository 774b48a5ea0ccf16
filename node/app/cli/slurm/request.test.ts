import test from 'ava'
import { resolveConfig } from '../../../core/config/index.ts'
import { slurmEnvironment } from '../../../jobs/pool/slurm/client.ts'
import { isPendingForever, pendingText } from '../../../jobs/pool/slurm/reasons.ts'
import { resourceVariables } from '../../daemon/slurm/resources.ts'
import { resolveScratchDir } from '../../daemon/slurm/scratch.ts'
import { requestOf } from './request.ts'
import { providerSettings } from './settings.ts'

const request = (line: string, own: Parameters<typeof requestOf>[1] = {}) => requestOf(line.split(' '), own)

test('--time takes durations and the formats of sbatch', (t) => {
  const times = { '4h': 240, '90s': 2, 90: 90, '30:01': 31, '4:00:00': 240, '1-12': 2160, '1-0:30': 1470 }
  for (const [time, minutes] of Object.entries(times)) t.is(requestOf([], { time }).minutes, minutes)
  for (const time of ['0', 'UNLIMITED', '-1', '']) t.throws(() => requestOf([], { time }), { message: /--time/ })
})

test('flags that clash are refused in every spelling, and their neighbors are not', (t) => {
  for (const line of ['-t5', '--time 5', '-N 2', '--arr=1-3', '-vJ x', '--export=NONE', '-Mx', '--exclusive job.sh'])
    t.throws(() => request(line), { name: 'UsageError' }, line)
  t.notThrows(() => request('-N1 --time-min 5 --nodelist a --comment=--array --requeue --exclude b -q x'))
  t.throws(() => request('--requeue', { isPool: true }))
})

test("the user's own request for resources replaces Swarm's", (t) => {
  t.like(request('--gres gpu:a100:2'), { gpus: 2, cpus: 8, memoryMib: 32_768 })
  t.like(request('-G 2 --cpus-per-gpu 3 --mem-per-cpu 1G'), { gpus: 2, cpus: 6, memoryMib: 6144 })
  t.notRegex(request('--gpus-per-node=1 -c 10').flags.join(' '), /--gres|--mem/)
  t.true(request('--gres=scratch:10').flags.includes('--gres=scratch:10,gpu:1'))
  t.throws(() => request('--gres=gpu:2', { gpus: 1 }))
})

test("a provider never offers the host's other GPUs", (t) => {
  const host = { memoryMib: 100_000, hasOnlyAmdGpus: false }
  const env = { SLURM_CPUS_ON_NODE: '2', SLURM_MEM_PER_CPU: '1000' }
  t.deepEqual(resourceVariables(env, 0, host), {
    SWARM_CPUS: '2',
    SWARM_MEMORY_MIB: '1600',
    CUDA_VISIBLE_DEVICES: '-1'
  })
  t.throws(() => resourceVariables(env, 1, host), { message: /CUDA_VISIBLE_DEVICES/ })
})

test("providers get the user's restrictions, but not her node's own settings", (t) => {
  const loaded = resolveConfig({
    file: { allow: [], packageIndexes: [], images: 'off', dataHosts: 'off', cpus: 1, metricsPort: 9100 }
  })
  const { config, sources } = resolveConfig({ env: providerSettings(loaded) })
  for (const key of ['allow', 'packageIndexes', 'images', 'dataHosts'] as const)
    t.deepEqual(config[key], loaded.config[key])
  t.like(sources, { cpus: 'default', metricsPort: 'default' })
})

test('a limit that is used up is waited for, and one that a request exceeds is not', (t) => {
  for (const reason of ['QOSMaxGRESPerUser', 'QOSMaxJobsPerUserLimit', 'AssocGrpGRESMinutes']) {
    t.false(isPendingForever(reason))
    t.regex(pendingText(reason), /used up/)
  }
  for (const reason of ['QOSMaxWallDurationPerJobLimit', 'AssocMaxGRESPerJob', 'QOSMinGRES'])
    t.true(isPendingForever(reason))
})

test("--scratch may have the compute node's variables", (t) => {
  t.is(resolveScratchDir('/lscratch/$SLURM_JOB_ID', { SLURM_JOB_ID: '7', TMPDIR: '/tmp' }), '/lscratch/7')
  t.throws(() => resolveScratchDir('$LOCAL/swarm', {}), { message: /LOCAL is not set/ })
})

test("the cluster that a site's module has chosen stays chosen", (t) => {
  t.deepEqual(slurmEnvironment({ SLURM_CLUSTERS: 'gpu', SLURM_JOB_ID: '7' }), { SLURM_CLUSTERS: 'gpu' })
})

test('a price in a currency is refused before an allocation is spent on a provider that offers nothing', (t) => {
  const withPrice = (price: string) => providerSettings(resolveConfig({ flags: { price } }))
  t.throws(() => withPrice('0.40USD'), { message: /cannot charge money/ })
  t.like(withPrice('0.5'), { SWARM_PRICE: '0.5' })
})
