import test, { type ExecutionContext } from 'ava'
import { outcomeOf } from '../../../../../protocol/messages/make.ts'
import { EndCause } from '../../../../../protocol/messages/messages.ts'
import { JOB } from '../../../http/_samples.ts'
import { makePlace, serveDouble, start } from '../../_harness.ts'

const RUN = ['run', '--yes', '--json', '--after', 'prepare', '--', 'python', 'train.py']

/** Resolves once the command shows that its job waits. */
async function waiting(t: ExecutionContext, args: string[]) {
  const { dataDir, workDir, env } = makePlace(t)
  const node = await serveDouble(t, dataDir)
  node.change({ phase: 'waiting', waitsFor: [{ job: 'j-0000000000000002', name: 'prepare' }] })
  const command = start(args, { cwd: workDir, env })
  await command.printed('stderr', /waiting for prepare \(j-0000000000000002\)/)
  return { node, command }
}

const INTERRUPTS: Array<[args: string[], signal: NodeJS.Signals, isCanceled: boolean]> = [
  [RUN, 'SIGINT', true],
  [RUN, 'SIGHUP', false],
  [['job', 'wait', JOB], 'SIGINT', false]
]

for (const [args, signal, isCanceled] of INTERRUPTS)
  test(`${signal} in swarm ${args[0]} ${isCanceled ? 'cancels' : 'leaves'} a job that waits for another`, async (t) => {
    const { node, command } = await waiting(t, args)
    command.kill(signal)
    t.is((await command.ended).code, 130)
    t.is(
      node.calls.some(([name]) => name === 'stop'),
      isCanceled
    )
  })

test('if the earlier job fails, swarm run has the error and exit code of a refused submission', async (t) => {
  const { node, command } = await waiting(t, RUN)
  const refusal = { code: 'ERR_EARLIER_JOB', message: 'prepare did not succeed' }
  node.change({
    phase: 'ended',
    waitsFor: undefined,
    refusal,
    outcome: outcomeOf(EndCause.notStarted, refusal.message)
  })
  node.push({ event: 'job:ended' })
  const { code, stdout } = await command.ended
  t.is(code, 2)
  t.like(JSON.parse(stdout), { error: refusal })
})
