/** `swarm provider pause`, `resume`, `end` and `reclaim`: how an owner takes her machine back. */
import { printLeases } from '../../format/node.ts'
import { responseJson } from '../../http/client.ts'
import type { Invocation } from '../../command/command.ts'
import { requestCommand, connect, nodeSelectionFlags } from '../../connection/connect.ts'
import { findDeputy } from '../places/find-deputy.ts'
import { untilIdle } from '../own-node/drain.ts'
import { ExitCode } from '../../command/exit-codes.ts'
import { plain } from '../../format/text.ts'
import { count } from '../../format/units.ts'
import { INTERRUPT_EXIT_CODE, listenForInterrupt } from '../../terminal/interrupt.ts'
import { printJson } from '../../terminal/output.ts'
import { time } from '../../submit/job/values.ts'

export interface PauseFlags {
  for?: string
  now?: true
}

export async function pauseProvider(invocation: Invocation<PauseFlags>): Promise<number> {
  const { flags, output } = invocation
  const { err } = output
  const forMs = flags.for === undefined ? undefined : time('--for', flags.for, ['1s', '365d'])
  const client = await connect(invocation)
  const now = flags.now === true
  const json = { now, ...(forMs === undefined ? {} : { forMs }) }
  using interrupt = now ? listenForInterrupt() : undefined
  const view = await responseJson(client.provider.pause.$post({ json }))
  if (!output.json) err.line(plain(view.notOffered ?? ''))
  if (view.leases.length > 0) {
    printLeases(err, view.leases)
    err.line(
      now
        ? 'the jobs are being stopped and can save a checkpoint first. Ctrl+C stops waiting; the node keeps running'
        : `they keep running; to stop them too: swarm provider pause --now${nodeSelectionFlags(flags)}`
    )
  }
  const outcome = interrupt && (await untilIdle(client, view, err, interrupt.signal))
  if (output.json) printJson(output, outcome === undefined ? view : await responseJson(client.provider.$get()))
  if (outcome?.result === 'interrupted') return INTERRUPT_EXIT_CODE
  if (outcome?.result === 'idle' && outcome.jobs.length > 0 && !output.json)
    err.line(`${count(outcome.jobs.length, 'job')} stopped`)
  return ExitCode.ok
}

export const resumeProvider = requestCommand((client) => client.provider.resume.$post()).telling(
  ({ notOffered: why = '' }, { err }) =>
    err.line(why === '' ? 'this machine is accepting jobs again' : `this machine is still not offered: ${plain(why)}`)
)

export async function endJob(invocation: Invocation<unknown>): Promise<void> {
  const { args, output } = invocation
  const client = await connect(invocation)
  const result = await responseJson(client.provider.end.$post({ json: { job: args[0] ?? '' } }))
  if (output.json) return printJson(output, result)
  output.err.line(
    result.ending.length > 0
      ? `${result.ending.join(', ')} can save a checkpoint and will then stop`
      : `${result.refused.join(', ')} will not run on this machine; it keeps waiting for others that fit it`
  )
}

export async function reclaim(invocation: Invocation<object>): Promise<void> {
  const { args, output } = invocation
  const client = await connect(invocation)
  const job = args[0] === undefined ? undefined : await idAtDeputy(invocation, args[0])
  const result = await responseJson(client.provider.reclaim.$post({ json: { job: job ?? args[0] } }))
  if (output.json) return printJson(output, result)
  if (result.ending.length > 0) output.err.line(`${result.ending.join(', ')} can save a checkpoint and will then stop`)
  output.err.line(`your job ${result.job} starts next`)
}

/** The node knows the names of its own jobs only. Undefined unless the name means a job of the user's deputy. */
async function idAtDeputy(invocation: Invocation<object>, name: string): Promise<string | undefined> {
  const deputy = await findDeputy(invocation)
  if (deputy === undefined) return undefined
  const { findNamed, printMeaning } = await import('../../remote/locate.ts')
  const named = await findNamed(deputy, ['job'], name)
  printMeaning(invocation.output.err, deputy, named)
  return named.place === 'deputy' ? named.atDeputy?.id : undefined
}
