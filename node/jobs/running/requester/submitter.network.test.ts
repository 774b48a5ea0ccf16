import { existsSync } from 'node:fs'
import { mkdir, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import test, { type ExecutionContext } from 'ava'
import { RESULT_MARK } from '../../../files/archive/git-ignored.ts'
import { writeSet } from '../../../files/data/_sets.ts'
import { MAX_COPY_BYTES } from '../../../files/data/dataset-copies.ts'
import type { JobSubmission } from '../../job.ts'
import { needs, TestNetwork } from '../_network.ts'

/** Each program runs until `finish` gives it an exit code. Nodes are `anna`, who provides, and `ben`. */
async function setUp(t: ExecutionContext) {
  const exits = new Map<string, PromiseWithResolvers<number>>()
  const exitOf = (name: string) => exits.get(name) ?? exits.set(name, Promise.withResolvers()).get(name)!
  const ran: string[] = []
  const network = await TestNetwork.create(t, {
    async program(_, { NAME = '' }) {
      ran.push(NAME)
      return await exitOf(NAME).promise
    }
  })
  await network.start('anna', 'provider')
  await network.start('ben', 'requester')
  const ben = () => network.nodes.get('ben')!
  const submit = async (name: string, more: Partial<JobSubmission> = {}) => {
    const fields = { name, needs: { ...needs, nodes: 1 }, env: { NAME: name }, output: join(network.dir, name) }
    const submission = await network.submission(undefined, { ...fields, ...more })
    return { ...(await ben().submit(submission)), dir: 'dir' in submission.source ? submission.source.dir : '' }
  }
  const datasetsOf = async (job: string) => (await ben().story(job)).data.map(({ name }) => name)
  return { network, ben, submit, ran, datasetsOf, finish: (name: string, code = 0) => exitOf(name).resolve(code) }
}

test('a job that waits has an id at once, and runs as submitted after a restart', async (t) => {
  const { network, ben, submit, ran, datasetsOf, finish } = await setUp(t)
  const first = await submit('prepare')
  const requirements = join(network.dir, 'requirements.txt')
  await writeFile(requirements, '')
  const second = await submit('train', { requirements, data: [{ name: 'rows', path: 'job:prepare' }] })
  t.like(ben().job(second.job), { phase: 'waiting', waitsFor: [{ job: first.job, name: 'prepare' }] })

  await writeFile(join(second.dir, 'main.py'), 'edited')
  await writeFile(requirements, 'this is no package')
  // The name now means another job, which fails.
  await ben().stop((await submit('prepare', { after: [first.job] })).job)
  await ben().wait(first.job, { until: 'running' })
  await network.crash('ben')
  await network.start('ben', 'requester')
  t.like(ben().job(second.job), { phase: 'waiting', waitsFor: [{ job: first.job }] })

  finish('prepare')
  finish('train')
  t.like(await ben().wait(second.job), { outcome: { cause: 'succeeded' }, waitsFor: undefined })
  t.deepEqual(ran, ['prepare', 'train'])
  t.deepEqual(await datasetsOf(second.job), ['rows'])
  const { events } = await ben().story(second.job)
  t.is(events.filter(({ event }) => event === 'job:submitted').length, 1)
})

test('a failure ends the jobs that wait for it at once, down the chain, and leaves none of their secrets', async (t) => {
  const { network, ben, submit, ran, finish } = await setUp(t)
  const first = await submit('prepare')
  const other = await submit('other', { after: ['prepare'] })
  const second = await submit('train', { after: ['prepare', 'other'] })
  const third = await submit('evaluate', { after: ['train'] })
  const kept = join(network.dir, 'ben', 'jobs', second.job, 'deferred')
  t.true(existsSync(kept))
  await ben().stop(other.job)
  t.like(await ben().wait(second.job), { outcome: { cause: 'not-started' }, refusal: { code: 'ERR_EARLIER_JOB' } })
  t.regex(
    (await ben().wait(third.job)).outcome?.detail ?? '',
    /^this job will not start, because train did not start; see `swarm job show j-\w+`$/
  )
  await t.throwsAsync(submit('late', { after: ['prepare', 'train'] }), { code: 'ERR_EARLIER_JOB' })
  finish('prepare')
  await ben().wait(first.job)
  t.deepEqual(ran, ['prepare'])
  await ben().close()
  t.false(existsSync(kept))
})

test('a dataset is pinned, unless a job before it writes there', async (t) => {
  const { network, ben, submit, datasetsOf, finish } = await setUp(t)
  const corpus = await writeSet(join(network.dir, 'corpus'), { 'rows.txt': 'one', large: Buffer.alloc(MAX_COPY_BYTES) })
  await submit('prepare')
  await submit('between', { after: ['prepare'] })
  const result = join(network.dir, 'prepare', 'anna')
  const reads = await submit('reads', { after: ['between'], data: [{ name: 'result', path: result }] })
  const pinned = await submit('pinned', { after: ['prepare'], data: [{ name: 'corpus', path: corpus }] })
  const small = await submit('small', { after: ['reads'], data: [{ name: 'rows', path: join(corpus, 'rows.txt') }] })
  await t.throwsAsync(submit('typo', { after: ['prepare'], data: [{ name: 'corpus', path: `${corpus}s` }] }), {
    code: 'ERR_DATA_MISSING'
  })
  await writeFile(join(corpus, 'rows.txt'), 'two')
  for (const name of ['prepare', 'between', 'reads', 'small']) finish(name)
  t.is((await ben().wait(small.job)).outcome?.cause, 'succeeded')
  t.is((await ben().wait(reads.job)).outcome?.cause, 'succeeded')
  t.deepEqual(await datasetsOf(reads.job), ['result'])
  t.regex((await ben().wait(pinned.job)).refusal?.message ?? '', /^dataset corpus: .*corpus\/rows\.txt was changed/)
})

test('a rule that a dataset gets during the wait restricts the job', async (t) => {
  const { network, ben, submit, ran, finish } = await setUp(t)
  const patients = join(network.dir, 'patients')
  await mkdir(patients)
  await writeFile(join(patients, 'visits.csv'), 'name,diagnosis\nsomebody,something\n')
  await submit('prepare')
  const { job } = await submit('train', { after: ['prepare'], data: [{ name: 'rows', path: patients }] })
  await ben().data.add('patients', patients, 'mine')
  t.deepEqual(await ben().datasetRules.apply('patients'), [])
  finish('prepare')
  t.regex((await ben().wait(job)).refusal?.message ?? '', /no provider is allowed by the dataset patients/)
  t.deepEqual(ran, ['prepare'])
})

test('a waiting or queued job that was accepted in advance starts without a confirmation, also after a restart', async (t) => {
  const { network, ben, submit, finish } = await setUp(t)
  await ben().wait((await submit('prepare')).job, { until: 'running' })
  const jobs = [await submit('waits', { after: ['prepare'], confirm: true }), await submit('queued', { confirm: true })]
  for (const { job } of jobs) {
    t.true(ben().job(job).needsConfirmation)
    await ben().acceptPlans(job)
    t.is(ben().job(job).needsConfirmation, undefined)
  }
  await network.crash('ben')
  await network.start('ben', 'requester')
  for (const name of ['prepare', 'waits', 'queued']) finish(name)
  for (const { job } of jobs) t.is((await ben().wait(job)).outcome?.cause, 'succeeded')
})

test('a job is warned if the one before it writes into a directory that it uploads', async (t) => {
  const { network, submit } = await setUp(t)
  const dir = await writeSet(join(network.dir, 'project'), {
    'data/anna/rows.txt': 'old',
    'data/.gitignore': '*.pt',
    'ignored/.gitignore': '*\n',
    'marked/.gitignore': RESULT_MARK
  })
  const warningsWith = async (name: string) => {
    await submit(name, { output: join(dir, name) })
    await submit('between', { after: [name] })
    return (await submit('train', { after: ['between'], source: { dir } })).archive.uploadWarnings ?? []
  }
  t.regex((await warningsWith('data')).join(), /data is uploaded as it is now.* --data NAME=job:data$/)
  t.regex((await warningsWith('ignored')).join(), /ignored is uploaded as it is now/)
  t.deepEqual(await warningsWith('marked'), [])
})

test('a dry run waits for nothing', async (t) => {
  const { ben, submit, finish } = await setUp(t)
  const first = await submit('prepare')
  const { job } = await submit('plan', { dryRun: true, waitMs: 0, data: [{ name: 'rows', path: 'job:prepare' }] })
  t.is((await ben().wait(job)).refusal, undefined)
  t.not(ben().job(first.job).phase, 'ended')
  finish('prepare')
})
