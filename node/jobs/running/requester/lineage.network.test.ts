import { randomBytes } from 'node:crypto'
import { linkSync, renameSync, rmSync, symlinkSync } from 'node:fs'
import test from 'ava'
import { packDirectory } from '../../../files/archive/pack.ts'
import type { JobSubmission } from '../../job.ts'
import { needs } from '../_network.ts'
import { type Clinic, openClinic, RECORDS } from '../_patients.ts'
import { partsOf } from '../deletion/_markers.ts'

const RULE = /the dataset patients \(only mine\)/

async function submit({ network, node }: Clinic, more: Partial<JobSubmission>): Promise<string> {
  const asked = await network.submission(undefined, { needs: { ...needs, nodes: 1 }, only: 'anyone', ...more })
  return (await node.submit(asked)).job
}

async function rulesOf(clinic: Clinic, more: Partial<JobSubmission>): Promise<string> {
  const job = await submit(clinic, { ...more, dryRun: true })
  return clinic.node.job(job).restrictedBy?.join() ?? ''
}

const reading = (path: string): Partial<JobSubmission> => ({ data: [{ name: 'other', path }] })

test('a rule holds however a job carries the files, and only then', async (t) => {
  const clinic = await openClinic(t)
  const { node, at, write } = clinic
  const scan = randomBytes(2 ** 21 + 5)
  write({ 'lab/p/scan': scan, 'lab/p/label': '1', 'lab/p/empty': '', 'outside/x': '2', 'hard/main.py': '' })
  symlinkSync(at('outside/x'), at('lab/p/linked'))
  await node.data.add('patients', at('lab/p'), 'mine')
  await node.datasetRules.apply('patients')
  write({ 'copy/renamed': scan, 'lab/p/later': 'added after the rule', 'late/x': 'added after the rule' })
  write({ 'lab/p2/empty': '', 'lab/p2/one': '1', 'lab/p2/scan': Buffer.concat([scan.subarray(0, -5), randomBytes(5)]) })
  symlinkSync(at('lab/p'), at('soft'))
  linkSync(at('lab/p/label'), at('hard/renamed'))
  t.is(await rulesOf(clinic, { data: [{ name: 'patients' }] }), 'the dataset patients (only mine)')
  t.regex(await rulesOf(clinic, reading(at('lab/p/label'))), /via .*lab\/p\/label$/)
  symlinkSync(at('nowhere'), at('lab/p/broken'))
  t.regex(await rulesOf(clinic, reading(at('late'))), RULE, 'a dataset that cannot be used keeps its rule')
  rmSync(at('lab/p/broken'))
  t.regex(await rulesOf(clinic, reading(at('outside'))), RULE)
  rmSync(at('lab/p/linked'))
  for (const path of ['lab', 'lab/p', 'lab/p/2025', 'soft', 'hard', 'copy', 'late']) {
    t.regex(await rulesOf(clinic, reading(at(path))), RULE, path)
    t.regex(await rulesOf(clinic, { source: { dir: at(path) } }), RULE, path)
  }
  const { file: archive } = await packDirectory(at('copy'), { into: at('packed') })
  t.regex(await rulesOf(clinic, { source: { archive } }), RULE)
  write({ 'lab/.swarmignore': 'p\n' })
  t.is(await rulesOf(clinic, { source: { dir: at('lab') } }), '')
  t.is(await rulesOf(clinic, reading(at('lab/p2'))), '')

  const built = async (digest: string): Promise<string> =>
    (await node.datasetRules.check({ image: `${at('lab')}@sha256:${digest}` })).restrictedBy.join()
  t.regex(await built('aa'), RULE)
  write({ 'lab/.dockerignore': 'p\n' })
  t.is(await built('bb'), '')
  t.regex(await built('aa'), RULE, 'the earlier image still has the files')

  await t.throwsAsync(node.data.add('patients', at('lab/p'), 'friends'), { message: /taken.*only mine/ })
  renameSync(at('lab/p/2025'), at('moved'))
  t.regex(await rulesOf(clinic, reading(at('moved'))), RULE)
  await node.data.remove('patients')
  t.is(await rulesOf(clinic, reading(at('lab/p'))), '')
})

test('results inherit a rule through several jobs, a restart and their directories', async (t) => {
  const clinic = await openClinic(t)
  const { network, node, at } = clinic
  const run = async (name: string, more: Partial<JobSubmission>): Promise<string> => {
    const { job } = await node.wait(await submit(clinic, { name, ...more }))
    return job
  }
  await run('before-the-rule', reading(at('lab/p')))
  await node.data.add('patients', at('lab/p'), 'mine')
  const second = await run('second', reading('job:before-the-rule'))
  t.like(node.job(second), { outcome: { cause: 'succeeded' }, members: [{ name: 'own' }] })
  const { providers, log } = await node.result(second)
  await node.result(second, { output: at('elsewhere') })
  const unrelated = await node.result(await run('unrelated', {}))
  await network.crash('requester')
  clinic.node = await network.start('requester', 'requester')
  for (const path of ['job:second', providers[0]!.folder, at('results'), at('elsewhere')])
    t.regex(await rulesOf(clinic, reading(path)), RULE, path)
  t.regex(await rulesOf(clinic, { origin: { paths: [log] } }), RULE)
  t.is(await rulesOf(clinic, reading(unrelated.providers[0]!.folder)), '', 'it only shares the output directory')
})

test('a downloaded result keeps its rule after its job has left the history', async (t) => {
  const clinic = await openClinic(t)
  const { node, at } = clinic
  await node.data.add('patients', at('lab/p'), 'mine')
  const { job } = await node.wait(await submit(clinic, { ...reading(at('lab/p')), output: at('derived') }))
  const { providers } = await node.result(job)
  const { files, history } = partsOf(node)
  await history.put([{ view: node.job(job), record: files.get(job), diskBytes: 0 }])
  await history.forgetBefore(Date.now() + 1, async (old) => await files.remove(old))
  t.is(files.get(job) ?? (await history.get(job))?.record, undefined)
  for (const path of [at('derived'), providers[0]!.folder]) t.regex(await rulesOf(clinic, reading(path)), RULE, path)
  t.is(await rulesOf(clinic, reading(at('code'))), '')
})

test('a late rule stops what has not started, reports what runs, and guards copies into jobs', async (t) => {
  const clinic = await openClinic(t)
  const { node, at, write } = clinic
  const env = { STAY: '1' }
  const planned = await submit(clinic, { source: { dir: at('lab') }, confirm: true })
  const strict = await submit(clinic, { name: 'strict', only: 'mine', env })
  await node.wait(strict, { until: 'running' })
  const open = await submit(clinic, { source: { dir: at('lab') }, env })
  await node.wait(open, { until: 'running' })
  await node.data.add('patients', at('lab/p'), 'mine')
  const wider = await node.datasetRules.apply('patients')
  t.deepEqual(Object.fromEntries(wider.map(({ job, isStopped }) => [job, isStopped])), {
    [planned]: true,
    [open]: false
  })
  t.is((await node.wait(planned)).outcome?.cause, 'stopped')

  write({ upload: RECORDS })
  await node.datasetRules.admit(open, [at('code')])
  await t.throwsAsync(node.datasetRules.admit(open, [at('upload')]), { code: 'ERR_ONLY', message: RULE })
  await node.datasetRules.admit(strict, [at('upload')])
  t.regex(await rulesOf(clinic, { origin: { jobs: [strict] } }), RULE)
})

test('a late rule binds a running job, also after a restart', async (t) => {
  const clinic = await openClinic(t)
  const { network, node, at } = clinic
  const { peer } = await network.nodes.get('stranger')!.status()
  const more = { only: peer, env: { STAY: '1' } }
  const job = await submit(clinic, { source: { dir: at('lab') }, ...more })
  await node.wait(job, { until: 'running' })
  await node.data.add('patients', at('lab/p'), 'mine')
  await node.datasetRules.apply('patients')
  t.deepEqual(node.job(job).noLongerAllowed, ['stranger'])
  await network.crash('requester')
  t.deepEqual((await network.start('requester', 'requester')).job(job).noLongerAllowed, ['stranger'])
})

test('a rule holds for the downloaded result of a job that ended before the dataset was named', async (t) => {
  const clinic = await openClinic(t)
  const { node, at } = clinic
  const { job } = await node.wait(await submit(clinic, { ...reading(at('lab/p')), output: at('derived') }))
  await node.result(job, { output: at('again') })
  await node.data.add('patients', at('lab/p'), 'mine')
  await node.datasetRules.apply('patients')
  for (const path of ['derived', 'again']) t.regex(await rulesOf(clinic, reading(at(path))), RULE, path)
})

test('a late rule follows links, chains of downloads, and running jobs that read them', async (t) => {
  const clinic = await openClinic(t)
  const { node, at, write } = clinic
  const run = async (input: string, output: string) =>
    (await node.wait(await submit(clinic, { ...reading(at(input)), output: at(output) }))).job
  symlinkSync(at('lab/p'), at('link'))
  write({ 'first/notes': 'read before any result was here' })
  await run('first', 'unrelated')
  const jobs = [await run('link', 'first'), await run('first', 'second')]
  await node.result(jobs[1]!, { output: at('copy') })
  jobs.push(await run('copy', 'third'))
  const running = await submit(clinic, { ...reading(at('third')), env: { STAY: '1' } })
  await node.wait(running, { until: 'running' })
  await node.data.add('patients', at('lab/p'), 'mine')
  t.like(await node.datasetRules.apply('patients'), [{ job: running }])
  for (const path of ['first', 'second', 'copy', 'third']) t.regex(await rulesOf(clinic, reading(at(path))), RULE, path)
  t.is(await rulesOf(clinic, reading(at('unrelated'))), '')
  const { holders } = await node.audit.where('patients')
  t.deepEqual([...new Set(holders.map(({ job }) => job))].sort(), [...jobs, running].sort())
})

test('a rule holds for the copy of a later file whose name is not UTF-8', async (t) => {
  const clinic = await openClinic(t)
  const { node, at, write } = clinic
  await node.data.add('patients', at('lab/p'), 'mine')
  write({ later: 'a record from an old archive', 'code/copy': 'a record from an old archive' })
  renameSync(at('later'), Buffer.from(at('lab/p/m\xfcller.csv'), 'latin1'))
  t.regex(await rulesOf(clinic, { source: { dir: at('code') } }), RULE)
})

test('a late rule finds jobs that read a copy of its files, or a link that has changed since', async (t) => {
  const clinic = await openClinic(t)
  const { node, at, write } = clinic
  write({ 'split/train.csv': RECORDS })
  symlinkSync(at('lab/p'), at('current'))
  const jobs: string[] = []
  for (const input of ['split', 'current'])
    jobs.push((await node.wait(await submit(clinic, { ...reading(at(input)), output: at(`of-${input}`) }))).job)
  rmSync(at('current'))
  await node.data.add('patients', at('lab/p'), 'mine')
  await node.datasetRules.apply('patients')
  for (const path of ['of-split', 'of-current']) t.regex(await rulesOf(clinic, reading(at(path))), RULE, path)
  t.deepEqual(new Set((await node.audit.where('patients')).holders.map(({ job }) => job)), new Set(jobs))
})

test('adding a dataset again keeps its rule on files that were moved out of it', async (t) => {
  const clinic = await openClinic(t)
  const { node, at, write } = clinic
  await node.data.add('patients', at('lab/p'), 'mine')
  await node.datasetRules.apply('patients')
  renameSync(at('lab/p/2025'), at('old'))
  write({ 'lab/p/2026/a.csv': 'name,diagnosis\ncarl,cold\n' })
  await node.data.add('patients', at('lab/p'), 'mine')
  await node.datasetRules.apply('patients')
  t.regex(await rulesOf(clinic, reading(at('old'))), RULE)
})

test("naming an earlier job's dataset does not lift the rule of a later result in the same directory", async (t) => {
  const clinic = await openClinic(t)
  const { node, at, write } = clinic
  write({ 'corpus/a': 'a text that anybody may read' })
  await node.data.add('patients', at('lab/p'), 'mine')
  for (const path of ['corpus', 'lab/p']) {
    rmSync(at('out'), { recursive: true, force: true })
    await node.wait(await submit(clinic, { ...reading(at(path)), only: 'mine', output: at('out') }))
  }
  await node.data.add('corpus', at('corpus'))
  await node.datasetRules.apply('corpus')
  t.regex(await rulesOf(clinic, reading(at('out'))), RULE)
})

test('a rule finds a copy in a job that is stored as a patch, before and after its submission', async (t) => {
  const clinic = await openClinic(t)
  const { node, at, write } = clinic
  const source = { dir: at('code') }
  for (const name of 'abc') write({ [`code/${name}`]: randomBytes(2 ** 19) })
  await rulesOf(clinic, { source })
  write({ 'code/rows': RECORDS })
  const planned = await submit(clinic, { source, confirm: true })
  t.truthy(partsOf(node).files.get(planned)?.archiveParts)
  rmSync(at('code/rows'))
  await node.data.add('patients', at('lab/p'), 'mine')
  t.like(await node.datasetRules.apply('patients'), [{ job: planned, isStopped: true }])
  t.is(await rulesOf(clinic, { source }), '')
  write({ 'code/rows': RECORDS })
  t.regex(await rulesOf(clinic, { source }), RULE)
})
