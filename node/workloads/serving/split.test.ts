import test from 'ava'
import type { JobMember } from '../../jobs/job.ts'
import { setUp, until } from './_set-up.ts'
import type { ServiceSubmission } from './services.ts'

test('a replica shows its layers and strangers, and only its successor inherits its split', async (t) => {
  const { node, services, begin } = await setUp(t, () => (_, response) => response.end('{}'))
  const submit = node.submit.bind(node)
  node.submit = async (submission) => {
    const submitted = await submit(submission)
    const { job } = submitted
    const members = ['friend', 'stranger'].map(
      (relation, rank) =>
        ({
          ...node.job(job).members[0],
          peer: `${job}/${rank}`,
          name: relation,
          relation,
          layers: 5 - rank
        }) as JobMember
    )
    node.views.set(job, { ...node.job(job), members })
    return submitted
  }
  const job = {
    needs: { termMs: 86_400_000, nodes: 1, maxPriceMicroPerGpuHour: 0 },
    command: ['serve'],
    split: { layers: 9 },
    trustsMembers: true
  }
  await begin({ job: job as ServiceSubmission['job'], replicas: 2 })
  const { replicas } = await until(services, (view) => view.replicas[1]?.state === 'ready')
  t.like(replicas[0], { layers: [5, 4], strangers: ['stranger'] })

  await node.stop('j-2')
  await until(services, (view) => view.replicas.some((replica) => replica.job === 'j-3'))
  t.deepEqual(
    node.submitted.map(({ earlierStages }) => earlierStages?.map(({ peer, layers }) => `${peer}:${layers}`)),
    [undefined, undefined, ['j-2/0:5', 'j-2/1:4']]
  )
})
