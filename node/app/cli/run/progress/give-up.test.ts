import test from 'ava'
import { HOUR_MS } from '../../../../core/text/duration.ts'
import type { JobView } from '../../../../jobs/job.ts'
import { printGiveUpWarnings } from '../../../connection/give-up.ts'
import { createSteps } from '../../../format/steps.ts'
import type { ApiClient } from '../../../http/client.ts'
import { plainSink } from '../../../terminal/output.ts'
import { GiveUpWatch, warnDetached } from './give-up.ts'

const QUEUED = { job: 'j-1', phase: 'waiting', waiting: { untilAt: HOUR_MS } } as JobView
const WARNING = [
  'large gives up in 1 h, before its estimated start in 3 h\n',
  '  to keep its place: swarm job extend j-1 --wait 4h\n'
]

/** A node with two jobs that give up in an hour. Without `startAt`, it fails to list the queue. */
function nodeWith(startAt?: number) {
  const row = (job: string) => ({ own: { job, name: 'large' }, state: 'waiting', givesUpAt: HOUR_MS, startAt })
  const queue = { at: 0, machines: [], jobs: [row('j-1'), row('j-2')] }
  const client = {
    queue: { $get: async () => (startAt === undefined ? new Response('', { status: 500 }) : Response.json(queue)) },
    jobs: { ':job': { $get: async () => Response.json(QUEUED) } }
  } as unknown as ApiClient
  const lines: string[] = []
  const printed = Promise.withResolvers<void>()
  const err = plainSink((text) => {
    lines.push(String(text))
    printed.resolve()
  })
  return { client, err, lines, printed: printed.promise }
}

for (const [title, startAt, expected] of [
  ['warn of a job that starts too late, and of no other', 3 * HOUR_MS, WARNING],
  ['say nothing of a job that starts in time', HOUR_MS, []],
  ['say nothing if the node cannot list the queue', undefined, []]
] as const)
  test(`ps and run --detach ${title}`, async (t) => {
    const listed = nodeWith(startAt)
    await printGiveUpWarnings(listed.client, listed.err, [QUEUED])
    t.deepEqual(listed.lines, [...expected])
    const detached = nodeWith(startAt)
    await warnDetached(detached.client, detached.err, 'j-1')
    t.deepEqual(detached.lines, [...expected])
  })

test('run warns while it follows a queued job', async (t) => {
  const { client, err, lines, printed } = nodeWith(3 * HOUR_MS)
  const output = { out: err, err, json: false }
  using watch = new GiveUpWatch({ client, job: 'j-1', steps: createSteps(err, 0), output })
  // The watch's own timer does not keep the process alive.
  const deadline = setTimeout(() => {}, 30_000)
  t.teardown(() => clearTimeout(deadline))
  watch.show(QUEUED)
  await printed
  t.deepEqual(lines, WARNING)
})
