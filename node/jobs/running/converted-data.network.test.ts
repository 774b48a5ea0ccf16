import { existsSync, readFileSync, rmSync } from 'node:fs'
import test from 'ava'
import type { JobSubmission } from '../job.ts'
import { needs } from './_network.ts'
import { type Clinic, openClinic } from './_patients.ts'
import { partsOf } from './deletion/_markers.ts'

const CONVERTED = '{"text": "anna has the flu"}\n'
const RULE = /the dataset patients \(only mine\)/

async function submit({ network, node }: Clinic, more: Partial<JobSubmission>): Promise<string> {
  const asked = await network.submission(undefined, { needs: { ...needs, nodes: 1 }, only: 'anyone', ...more })
  return (await node.submit(asked)).job
}

/** As `swarm finetune` does, it deletes its file right after the submission. */
async function submitConverted(clinic: Clinic, more: Partial<JobSubmission> = {}): Promise<string> {
  const { at, write } = clinic
  write({ 'scratch/training.jsonl': CONVERTED })
  const data = [{ name: 'training', path: at('scratch/training.jsonl'), convertedFrom: at('lab/p/2025/a.csv') }]
  const job = await submit(clinic, { data, ...more })
  rmSync(at('scratch'), { recursive: true })
  return job
}

test('a converted file has the rule of its original, and lasts exactly as long as its job', async (t) => {
  const clinic = await openClinic(t)
  const { node, at } = clinic
  await node.data.add('patients', at('lab/p'), 'mine')
  await node.datasetRules.apply('patients')
  const rulesOf = (job: string): string => node.job(job).restrictedBy?.join() ?? ''
  t.regex(rulesOf(await submitConverted(clinic, { dryRun: true })), RULE)

  const { outcome, members } = await node.wait(await submitConverted(clinic))
  t.like({ outcome, names: members.map(({ name }) => name) }, { outcome: { cause: 'succeeded' }, names: ['own'] })

  const queued = await submitConverted(clinic, { after: [await submit(clinic, { env: { STAY: '1' } })] })
  const copy = partsOf(node).files.get(queued)?.data?.[0]?.root ?? ''
  t.is(readFileSync(copy, 'utf8'), CONVERTED)
  t.regex(rulesOf(await submit(clinic, { dryRun: true, data: [{ name: 'copy', path: copy }] })), RULE)
  await node.stop(queued)
  await node.wait(queued)
  await node.close()
  t.false(existsSync(copy))
})
