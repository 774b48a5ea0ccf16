import { setImmediate as tick } from 'node:timers/promises'
import test from 'ava'
import type { Input } from '../../../protocol/inputs.ts'
import type { Message } from '../../../protocol/messages/messages.ts'
import { ack, interpret, scripted } from './_fakes.ts'

const command = (job: string): Input => ({ type: 'command', command: { type: 'stopJob', job } })
const jobOf = (input: Input): string =>
  input.type === 'command' && 'job' in input.command ? (input.command.job ?? '') : ''
const stop = (lease: string) => ({ type: 'stopWork' as const, lease, epoch: 1, pack: false })

test('a failed write stops the interpreter, and no effect of its transition or a later one runs', async (t) => {
  const { interpreter, journal, done, fatal } = interpret(
    scripted((input) => ({
      records: [{ type: 'r' }],
      effects: [stop(jobOf(input)), { type: 'setTimer', key: 'k', afterMs: 0 }]
    }))
  )
  interpreter.input(command('a'))
  interpreter.input(command('b'))
  await journal.release(new Error('disk full'))
  await tick()
  t.like(fatal[0], { message: 'disk full' })
  interpreter.input(command('c'))
  t.is(interpreter.state.length, 2, 'later inputs are ignored')
  t.deepEqual(done, [])
})

test('an input that makes the machine throw is dropped, and changes nothing', (t) => {
  const stateMachine = scripted((input) => {
    if (jobOf(input) === 'bad') throw new Error('no such')
    return { records: [{ type: jobOf(input) }] }
  })
  const { interpreter, journal, events } = interpret(stateMachine)
  interpreter.input(command('bad'))
  t.like(events.recent().at(-1), { event: 'input:failed', input: 'command stopJob' })
  interpreter.input(command('fine'))
  t.deepEqual(interpreter.state, ['fine'])
  t.is(journal.seq, 1)
})

test.serial('a timer whose transition failed fires again, and a failed restart stops the node', async (t) => {
  t.timeout(60_000)
  const { mock } = await import('node:test')
  mock.timers.enable({ apis: ['setTimeout'] })
  t.teardown(() => mock.timers.reset())
  let tries = 0
  let monoMs = 0
  const { interpreter, fatal } = interpret(
    scripted((input) => {
      if (input.type === 'restarted') throw new Error('cannot')
      if (input.type === 'timer' && ++tries === 1) throw new Error('once')
      return input.type === 'timer' ? {} : { effects: [{ type: 'setTimer', key: 'exit', afterMs: 10 }] }
    }),
    { clock: { monoMs: () => monoMs, wallMs: () => 0 } }
  )
  interpreter.input(command('a'))
  for (const ms of [10, 29_999]) {
    monoMs += ms
    mock.timers.tick(ms)
    t.is(tries, 1)
  }
  monoMs += 1
  mock.timers.tick(1)
  t.is(tries, 2)
  interpreter.input({ type: 'restarted' })
  t.is(fatal.length, 1)
})

test('a message to this node itself becomes an input, signed and decoded like any other', async (t) => {
  const seen: Message[] = []
  const self = { peer: '' }
  const { interpreter, journal, peer, sent } = interpret(
    scripted((input) => {
      if (input.type === 'message') {
        t.is(input.message.from, self.peer)
        t.true(input.message.bytes!.length > 64)
        seen.push(input.message.body)
        return { records: [{ type: 'got' }] }
      }
      return { records: [{ type: 'sent' }], effects: [{ type: 'send', to: self.peer, body: ack(), ttlMs: 1000 }] }
    })
  )
  self.peer = peer
  interpreter.input(command('a'))
  t.deepEqual(seen, [])
  await journal.release()
  t.deepEqual(seen, [ack()])
  t.deepEqual(interpreter.state, ['sent', 'got'])
  t.is(sent.length, 0)
})

test('timers fire in the order of their due times, and can be replaced and cleared', async (t) => {
  const fired: string[] = []
  const done = Promise.withResolvers<void>()
  // The clock stands still while the timers are set: on a busy machine the later ones would be due later than they say.
  let setAtMs: number | undefined = Math.floor(performance.now())
  const clock = { monoMs: () => setAtMs ?? Math.floor(performance.now()), wallMs: () => Date.now() }
  const { interpreter } = interpret(
    scripted((input) => {
      if (input.type === 'timer') {
        fired.push(input.key)
        if (input.key === 'last') done.resolve()
        return {}
      }
      const set = (key: string, afterMs: number) => ({ type: 'setTimer' as const, key, afterMs })
      return {
        effects: [
          set('last', 40),
          set('b', 20),
          set('a', 5),
          set('c', 20),
          set('gone', 1),
          set('a', 10),
          { type: 'clearTimer', key: 'gone' }
        ]
      }
    }),
    { clock }
  )
  interpreter.input(command('x'))
  setImmediate(() => (setAtMs = undefined))
  await done.promise
  t.deepEqual(fired, ['a', 'b', 'c', 'last'])
  interpreter.stop()
})

test('an unreachable peer is reported with the message that was meant for it', async (t) => {
  const reports: Input[] = []
  const { interpreter } = interpret(
    scripted((input) => {
      if (input.type === 'report') {
        reports.push(input)
        return {}
      }
      return { effects: [{ type: 'send', to: 'far', body: ack('j-9'), ttlMs: 1000 }] }
    }),
    {
      network: {
        self: 'me',
        send: async () => {
          throw new Error('no route')
        },
        publish: async () => 0,
        advertise: async () => 0,
        lookup: async () => {
          throw new Error('none')
        },
        learn: () => {}
      }
    }
  )
  interpreter.input(command('a'))
  await tick()
  t.deepEqual(reports, [
    {
      type: 'report',
      report: { type: 'unreachable', peer: 'far', messageType: 'resultAck', job: 'j-9', attempt: 1, reason: 'no route' }
    }
  ])
})

test('the event log lists journalled records before the messages that follow from them', async (t) => {
  const { interpreter, journal, events } = interpret(
    scripted(() => ({
      records: [{ type: 'leaseGranted', epoch: 7, token: 'secret' } as never],
      effects: [
        { type: 'send', to: 'b', body: ack(), ttlMs: 1000 },
        { type: 'emit', event: { event: 'lease:granted', job: 'j-1', epoch: 7 } }
      ]
    }))
  )
  interpreter.input(command('a'))
  t.deepEqual(events.recent(), [])
  await journal.release()
  const lines = events.recent().map(({ event, seq, records, type }) => ({ event, seq, records, type }))
  t.like(lines[0], { event: 'journal:written', seq: 1, records: [{ type: 'leaseGranted', epoch: 7 }] })
  t.deepEqual(
    lines.map(({ event }) => event),
    ['journal:written', 'message:sent', 'lease:granted']
  )
  t.false(JSON.stringify(lines).includes('secret'))
})

test('a stopped interpreter runs no more transitions or timers', async (t) => {
  const { interpreter, done } = interpret(
    scripted(() => ({ effects: [{ type: 'setTimer', key: 'k', afterMs: 1 }, stop('x')] }))
  )
  interpreter.input(command('a'))
  interpreter.stop()
  interpreter.input(command('b'))
  // This timer is due after the interpreter's. When it fires, the other one has fired or never will.
  await new Promise((resolve) => void setTimeout(resolve, 10))
  t.deepEqual(done, ['stopWork'])
})
