import { rmSync } from 'node:fs'
import test from 'ava'
import { resultOwner } from '../../../../files/transfer/output-fetcher.ts'
import type { JobSubmission } from '../../../job.ts'
import { needs } from '../../_network.ts'
import { type Clinic, openClinic } from '../../_patients.ts'
import { partsOf } from '../../deletion/_markers.ts'

async function run({ network, node }: Clinic, nodes: number, more: Partial<JobSubmission>) {
  const { job } = await node.submit(await network.submission(undefined, { needs: { ...needs, nodes }, ...more }))
  return await node.wait(job)
}

test('the result of a multi-node job is no dataset once its directory holds another run', async (t) => {
  const clinic = await openClinic(t)
  const prepare = { name: 'prepare', output: clinic.at('out') }
  const train = { data: [{ name: 'prepared', path: 'job:prepare' }] }
  await run(clinic, 2, prepare)
  t.is((await run(clinic, 1, train)).outcome?.cause, 'succeeded')
  await run(clinic, 2, prepare)
  await t.throwsAsync(run(clinic, 1, train), { message: /are not results of j-.*swarm job result/ })
})

test('a result that cannot be copied to another directory is reported as missing', async (t) => {
  const clinic = await openClinic(t)
  const { node, at } = clinic
  const { job } = await run(clinic, 1, { output: at('out') })
  const { blobs, files } = partsOf(node)
  await blobs.release(files.get(job)!.unpacked[0]!.sha256, resultOwner(job))
  t.like((await node.result(job, { output: at('copy') })).providers, [{ missing: false }])
  rmSync(at('out'), { recursive: true })
  t.like((await node.result(job, { output: at('again') })).providers, [{ missing: true }])
})

test("a later result in the same directory is taken neither for an earlier job's, nor for its dataset", async (t) => {
  const clinic = await openClinic(t)
  const { node, at } = clinic
  await node.data.add('patients', at('lab/p'))
  const same = { output: at('out'), only: 'mine' }
  const { job } = await run(clinic, 1, { ...same, data: [{ name: 'patients' }] })
  const { blobs, files } = partsOf(node)
  await blobs.release(files.get(job)!.unpacked[0]!.sha256, resultOwner(job))
  rmSync(at('out'), { recursive: true })
  await run(clinic, 1, same)
  await run(clinic, 1, { data: [{ name: 'later', path: at('out') }] })
  t.like((await node.result(job, { output: at('copy') })).providers, [{ missing: true }])
  await t.throwsAsync(run(clinic, 1, { data: [{ name: 'x', path: `job:${job}` }] }), { message: /now has the result/ })
  t.deepEqual(
    (await node.audit.where('patients')).holders.map((holder) => holder.job),
    [job]
  )
})
