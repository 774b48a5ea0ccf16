import test from 'ava'
import type { ApiClient } from '../../http/client.ts'
import type { ServiceView } from '../../../workloads/serving/setup.ts'
import type { Sink } from '../../terminal/output.ts'
import { DowntimePrompt } from './pause-question.ts'

function setUp(isAllowed: boolean) {
  const answered = Promise.withResolvers<void>()
  let enter = true
  const changes: unknown[] = []
  const asked: string[] = []
  const client = {
    services: {
      ':service': { replace: { $post: async (change: unknown) => (changes.push(change), Response.json({})) } }
    }
  } as unknown as Pick<ApiClient, 'services'>
  const lines: string[] = []
  const err = { line: (text: string) => void lines.push(text) } as unknown as Sink
  const question = new DowntimePrompt(client, err, async (_, text, fallback, over) => {
    asked.push(text)
    enter = fallback
    await Promise.race([answered.promise, new Promise((resolve) => over.addEventListener('abort', resolve))])
    return isAllowed && !over.aborted
  })

  const see = (lacksRoom?: true) => question.see({ name: 'chat', ...(lacksRoom ? { lacksRoom } : {}) } as ServiceView)
  const isOver = async () => {
    while (question.isOpen) await new Promise((resolve) => setImmediate(resolve))
  }
  return { question, see, asked, changes, lines, answer: answered.resolve, isOver, fallback: () => enter }
}

test('a user is asked once whether the service may pause, and Enter alone does not interrupt it', async (t) => {
  const { see, asked, changes, answer, isOver, fallback } = setUp(true)
  see()
  t.deepEqual(asked, [])
  see(true)
  see(true)
  answer()
  await isOver()
  see(true)
  t.is(asked.length, 1)
  t.false(fallback())
  t.deepEqual(changes, [{ param: { service: 'chat' } }])
})

test('the question is taken back if a provider has room after all', async (t) => {
  const { see, changes, isOver, lines } = setUp(true)
  see(true)
  see()
  await isOver()
  t.deepEqual(changes, [])
  t.is(lines.at(-1), 'a provider now has capacity')
})
