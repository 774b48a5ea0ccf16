/** An interpreter whose effects are only recorded, for its tests. */
import type { Effect } from '../../../protocol/effects.ts'
import type { Input } from '../../../protocol/inputs.ts'
import type { JournalRecord, StateMachine } from '../../../protocol/state-machine.ts'
import type { Message } from '../../../protocol/messages/messages.ts'
import { EventLog } from '../../core/events/events.ts'
import { createMetrics } from '../../core/events/prometheus.ts'
import { Interpreter } from './interpreter.ts'
import type { InterpreterOptions } from './interpreter.ts'
import type { Channel } from '../p2p/p2p.ts'
import { createIdentity, createVerify } from '../p2p/identity.ts'

/** What a scripted machine decides for an input. */
export interface Script {
  records?: JournalRecord[]
  effects?: Effect[]
}

/** A machine that follows a script. Its state is the list of record types that were applied. */
export function scripted(script: (input: Input, state: string[]) => Script): StateMachine<string[], JournalRecord> {
  return {
    initial: () => [],
    decide(state, input) {
      const { records = [], effects = [] } = script(input, state)
      return { records, effects, state: [...state, ...records.map(({ type }) => type)] }
    },
    apply: (state, record) => [...state, record.type]
  }
}

/** A journal whose writes wait until the test releases them. */
export class HeldJournal {
  seq = 0
  entries: JournalRecord[][] = []
  #held: Array<PromiseWithResolvers<void>> = []

  append(records: readonly JournalRecord[]): Promise<void> {
    this.seq += 1
    this.entries.push([...records])
    const held = Promise.withResolvers<void>()
    this.#held.push(held)
    return held.promise
  }

  /** Completes the oldest waiting write, or makes it fail, and then lets its effects run. */
  async release(error?: Error): Promise<void> {
    const held = this.#held.shift()!
    if (error === undefined) held.resolve()
    else held.reject(error)
    await held.promise.catch(() => {})
    await Promise.resolve()
  }
}

const { peer, sign } = createIdentity()

/** An interpreter for a machine, with a list of everything that it did. */
export function interpret(
  stateMachine: StateMachine<string[], JournalRecord>,
  more: Partial<InterpreterOptions<string[], JournalRecord>> = {}
) {
  const done: string[] = []
  const sent: Array<{ to: string; channel: Channel; bytes: Uint8Array }> = []
  const learnt: string[] = []
  const journal = new HeldJournal()
  const clock = { monoMs: () => Math.floor(performance.now()), wallMs: () => Date.now() }
  const events = new EventLog({ file: undefined, node: peer, clock })
  const fatal: unknown[] = []
  const interpreter = new Interpreter<string[], JournalRecord>({
    stateMachine,
    state: [],
    journal,
    network: {
      self: peer,
      send: async (to, channel, bytes) => {
        done.push(`send ${to}`)
        sent.push({ to, channel, bytes })
      },
      publish: async (topics) => {
        done.push(`publish ${topics.join()}`)
        return 1
      },
      advertise: async () => {
        done.push('advertise')
        return 1
      },
      lookup: async () => ({ candidates: [], seen: 0, matched: 0, unfit: [], failed: [] }),
      learn: (known) => {
        learnt.push(known)
      }
    },
    work: {
      handle: (effect) => {
        done.push(effect.type)
      }
    },
    transfer: {
      handle: (effect) => {
        done.push(effect.type)
      }
    },
    events,
    metrics: createMetrics(),
    clock,
    networkName: 'test',
    sign,
    verify: createVerify(),
    onFatal: (error) => {
      fatal.push(error)
    },
    ...more
  })
  return { interpreter, journal, done, sent, learnt, events, fatal, peer, sign }
}

/** The shortest message. */
export function ack(job = 'j-0000000000000001'): Message {
  return { type: 'resultAck', job, attempt: 1 }
}
