import test from 'ava'
import type { Privileged } from '../../../machine/privileged/verbs.ts'
import { LeaseEgress } from './egress.ts'

/** Each lease has an address of its own, and so has each test: the last one's port may be free a moment later. */
let count = 0

/** The internet access of a lease, with a double of the packet filter that notes the blocked addresses. */
function testEgress(line: string[], canCount = true) {
  const forbidden: string[][] = []
  const events: unknown[] = []
  const waiting = { next: Promise.withResolvers<void>() }
  const host = `127.53.${process.pid % 250}.${++count}`
  const privileged = {
    level: 'full',
    egressUsage: async () => ({}),
    openEgress: async () => ({ host, job: '127.54.0.1', own: [], canCount }),
    forbidAddresses: async (_: string, addresses: string[]) => {
      forbidden.push(addresses)
      waiting.next.resolve()
    }
  } as unknown as Privileged
  const emit = (event: string, fields = {}): void => void events.push([event, fields])
  const options = { name: '0123456789', privileged, wanted: true, publicAddresses: () => line, checkMs: 2, emit }
  return { egress: new LeaseEgress(options), forbidden, events, waiting }
}

test.serial(
  'the host’s own public addresses are blocked before a job starts, and new ones while it runs',
  async (t) => {
    const line = ['203.0.113.20']
    const { egress, forbidden, events, waiting } = testEgress(line)
    await egress.open()
    t.deepEqual(forbidden, [['203.0.113.20']])
    t.deepEqual(events, [['egress:open', {}]])
    waiting.next = Promise.withResolvers()
    line[0] = '203.0.113.21'
    // The check does not keep the process alive, so the test has to.
    const open = setInterval(() => {}, 1000)
    await waiting.next.promise
    clearInterval(open)
    t.deepEqual(forbidden, [['203.0.113.20'], ['203.0.113.21']])
    await egress.close()
  }
)

test.serial('the event log says if the kernel cannot count connections', async (t) => {
  const { egress, events } = testEgress([], false)
  await egress.open()
  await egress.close()
  t.regex(JSON.stringify(events[0]), /egress:open.*no nft_connlimit/)
})
