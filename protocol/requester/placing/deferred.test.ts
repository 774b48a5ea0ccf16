import test from 'ava'
import type { Command } from '../../inputs.ts'
import { JOB, Script, specOf } from '../_script.ts'
import { waitLeftMs } from '../waiting.ts'
import type { Transition } from '../transition.ts'

const DAY_MS = 86_400_000
const waitsFor = [{ job: 'j-0000000000000002', name: 'prepare' }]

function command(script: Script, command: Command): Script {
  return script.input({ type: 'command', command })
}

function deferred(): Script {
  return command(new Script(), { type: 'deferJob', job: JOB, trace: 't-1', spec: specOf(), waitsFor })
}

function reachesOthers({ effects }: Script): boolean {
  return effects.some(({ type }) => ['send', 'publish', 'lookup'].includes(type))
}

test('a deferred job reaches nobody, however long it waits, after a restart, and if a provider calls it', (t) => {
  const script = deferred()
  t.false(reachesOthers(script))
  t.false(reachesOthers(script.pass(100 * DAY_MS)))
  t.false(reachesOthers(script.input({ type: 'restarted' }).pass(100 * DAY_MS)))
  t.false(reachesOthers(script.receive('p1', { type: 'free', job: JOB, attempt: 0 } as never)))
  t.like(script.state.jobs[JOB], { state: 'waiting', attempt: 0, waitsFor })
})

test('it is offered with its final spec, keeps its time of submission, and may queue from then on', (t) => {
  const script = deferred()
  const submittedAt = script.wallMs
  const spec = specOf({ waitMs: 60_000, name: 'final' })
  t.true(reachesOthers(command(script.pass(DAY_MS), { type: 'offerDeferred', job: JOB, spec })))
  const job = script.state.jobs[JOB]!
  t.like(job, { state: 'offered', attempt: 1, submittedAt, spec, waitsFor: undefined })
  t.is(waitLeftMs({ at: script } as unknown as Transition, job), 60_000)
  t.deepEqual(command(script, { type: 'offerDeferred', job: JOB, spec }).records, [])
  t.deepEqual(command(script, { type: 'refuseDeferred', job: JOB, detail: 'late' }).records, [])
})

test('a deferred job that was stopped or refused is never offered', (t) => {
  const ends: Array<[Command, cause: string]> = [
    [{ type: 'stopJob', job: JOB }, 'stopped'],
    [{ type: 'refuseDeferred', job: JOB, detail: 'prepare failed' }, 'not-started']
  ]
  for (const [end, cause] of ends) {
    const script = command(command(deferred(), end), { type: 'offerDeferred', job: JOB, spec: specOf() })
    t.false(reachesOthers(script))
    t.like(script.state.jobs[JOB], { state: 'ended', outcome: { cause } })
  }
})
