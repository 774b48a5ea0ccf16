import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { homedir, tmpdir } from 'node:os'
import { join } from 'node:path'
import test from 'ava'
import type { JobFile } from '../../jobs/fields/parts.ts'
import type { JobView } from '../../jobs/job.ts'
import { repeatedJob } from './again.ts'
import { requestedJob, requestedMap, requestedStudy, uploadedJob } from './requests.ts'
import { projectFolder } from '../../lease/environment/project/_project.ts'
import { RunMapSchema, RunStudySchema } from '../schema/run.ts'

const { env } = process
const jobDescribed = async (job: JobFile, folder: string, imports?: string[]) =>
  await requestedJob({ job, folder, imports }, env)

test('paths of a described job are relative to its folder, which also gets the results', async (t) => {
  const folder = mkdtempSync(join(tmpdir(), 'swarm-described-'))
  t.teardown(() => rmSync(folder, { recursive: true }))
  writeFileSync(join(folder, 'train.py'), '')
  writeFileSync(join(folder, 'keys'), 'TOKEN=secret')
  const { body: made } = await jobDescribed(
    { command: 'python train.py', env: { LEVEL: '1' }, envFile: 'keys' },
    folder
  )
  t.like(made, { command: ['python', 'train.py'], env: { LEVEL: '1', TOKEN: 'secret' } })
  t.deepEqual(made.source, { dir: folder, without: [join(folder, 'keys')] })
  t.true(made.output.startsWith(join(folder, 'swarm-results', 'train-')))
  t.regex(readFileSync(join(folder, 'swarm-results', '.gitignore'), 'utf8'), /^\*$/m)
  t.is((await jobDescribed({ command: 'true', output: 'out' }, folder)).body.output, join(folder, 'out'))
  writeFileSync(join(folder, 'requirements.txt'), 'pandas')
  const { body: imports } = await jobDescribed({ command: ['python', '-m', 'other'] }, folder, ['pandas'])
  t.deepEqual(imports.command, ['python', '-m', 'other'])
  t.regex(imports.packages?.text ?? '', /^pandas$/m)
  t.is((await jobDescribed({ command: ['python', '-m', 'other'] }, folder, ['os'])).body.packages, undefined)
  await t.throwsAsync(jobDescribed({}, folder), { message: /command: the program to run is missing/ })
  await t.throwsAsync(jobDescribed({ command: 'true', env: { NOT_GIVEN: null } }, folder), {
    message: /env\.NOT_GIVEN/
  })
})

test('a client is told of a file whose packages its job does not get', async (t) => {
  const folder = mkdtempSync(join(tmpdir(), 'swarm-described-'))
  t.teardown(() => rmSync(folder, { recursive: true }))
  writeFileSync(join(folder, 'Pipfile'), '[packages]\nnumpy = "<2"')
  const { notes } = await jobDescribed({ command: ['python', '-m', 'other'] }, folder, ['numpy'])
  t.regex(notes.join(), /^Pipfile: Swarm does not read its dependencies/)
  writeFileSync(join(folder, 'train.py'), 'import numpy')
  t.deepEqual(
    (await uploadedJob(folder, {}, { command: ['python', 'train.py'], env })).notes,
    notes,
    'also the dashboard'
  )
})

test('a rerun gets a folder of its own, which the next rerun does not inherit, unless the user named one', async (t) => {
  const folder = mkdtempSync(join(tmpdir(), 'swarm-again-'))
  t.teardown(() => rmSync(folder, { recursive: true }))
  const earlier = { job: 'j-1', command: ['true'], variables: [], archive: '', flags: { workingDir: folder } }
  const view = { name: 'true', output: join(folder, 'swarm-results', 'first') }
  const node = { submission: async () => earlier, findJob: async () => view as JobView, matchVariables: async () => [] }
  const { body } = await repeatedJob(node, earlier.job, {}, env)
  t.true(body.output.startsWith(join(folder, 'swarm-results', 'true-')))
  t.deepEqual([body.reserveOutput, body.recipe?.flags['output']], [true, undefined])
  const named = await repeatedJob(node, earlier.job, { output: view.output }, env)
  t.deepEqual([named.body.reserveOutput, named.body.output], [undefined, view.output])
})

test('a requested map keeps its checks and cost limit, and has the warnings of a job', async (t) => {
  const folder = projectFolder(t, { 'train.py': '' })
  const job = { command: 'python train.py', data: { all: '/' } }
  const plan = { inputs: ['a'], check: { share: 0.5 }, maxCostMicro: 7, alsoFrom: ['/more'] }
  const { body, warnings } = await requestedMap(RunMapSchema.parse({ folder, job, ...plan }), env)
  t.like(body, { ...plan, dir: folder, from: folder, output: join(folder, 'swarm-results', 'train') })
  t.regex(warnings.join(), /is a home directory, or contains one/)
  t.deepEqual((await jobDescribed(job, folder)).warnings, warnings)
})

test("a requested study uses the caller's hub, and gets none of the node's variables", async (t) => {
  const folder = projectFolder(t, { 'train.py': '' })
  const own = { HF_ENDPOINT: 'http://127.0.0.1:1', SECRET: 'canary' }
  const plan = { name: 'a', metric: 'loss', mode: 'min', trials: 1, space: { x: { type: 'choice', values: [1, 2] } } }
  const study = async (job: JobFile) =>
    await requestedStudy(RunStudySchema.parse({ ...plan, folder, job: { command: 'python train.py', ...job } }), own)
  t.like((await study({ data: { model: 'hf:a/b' } })).body.job.data, [{ hub: own.HF_ENDPOINT }])
  await t.throwsAsync(study({ env: { SECRET: null } }), { message: /is not set/ })
})

test("an uploaded job's results stay in ~/swarm-results, even if it names a directory", async (t) => {
  const { body } = await uploadedJob(projectFolder(t, {}), { output: 'runs/first' }, { command: ['true'], env })
  t.like(body, { output: join(homedir(), 'swarm-results', 'first'), reserveOutput: true })
})

test("a requested map's cost limit has a currency only if it names one", async (t) => {
  const folder = projectFolder(t, { 'train.py': '' })
  const map = async (limits: object, more: JobFile = {}) => {
    const job = { command: 'python train.py', ...more }
    return (await requestedMap(RunMapSchema.parse({ folder, job, inputs: ['a'], ...limits }), env)).body
  }
  t.like(await map({ maxCost: '5USD' }), { maxCostMicro: 5_000_000, job: { needs: { limitUnit: 'USD' } } })
  t.like(await map({ maxCost: 5 }), { maxCostMicro: 5_000_000, job: { needs: { limitUnit: undefined } } })
  await t.throwsAsync(map({ maxCostMicro: 5 }, { maxPrice: '1USD' }), { message: /is in credits/ })
  await t.throwsAsync(map({ maxCostMicro: 5, maxCost: 5 }), { message: /not both/ })
})
