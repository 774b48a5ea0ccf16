/** `swarm provider pause` and `resume`: this machine takes no new jobs of others for a while. */
import { printLeases } from '../../format/node.ts'
import { answer } from '../../http/client.ts'
import type { Invocation } from '../../command/command.ts'
import { asking, connect, placeFlags } from '../../connection/connect.ts'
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
  const view = await answer(client.provider.pause.$post({ json }))
  if (!output.json) err.line(plain(view.notOffered ?? ''))
  if (view.leases.length > 0) {
    printLeases(err, view.leases)
    err.line(
      now
        ? 'the jobs are being stopped and can save a checkpoint first. Ctrl+C stops waiting; the node keeps running'
        : `they keep running; to stop them too: swarm provider pause --now${placeFlags(flags)}`
    )
  }
  const ended = interrupt && (await untilIdle(client, view, err, interrupt.signal))
  if (output.json) printJson(output, ended === undefined ? view : await answer(client.provider.$get()))
  if (ended?.result === 'interrupted') return INTERRUPT_EXIT_CODE
  if (ended?.result === 'idle' && ended.jobs.length > 0 && !output.json)
    err.line(`${count(ended.jobs.length, 'job')} stopped`)
  return ExitCode.ok
}

export const resumeProvider = asking((client) => client.provider.resume.$post()).telling(
  ({ notOffered: why = '' }, { err }) =>
    err.line(why === '' ? 'this machine is accepting jobs again' : `this machine is still not offered: ${plain(why)}`)
)

export async function endJob(invocation: Invocation<unknown>): Promise<void> {
  const { args, output } = invocation
  const client = await connect(invocation)
  const { leases } = await answer(client.provider.$get())
  const typed = args[0] ?? ''
  const jobs = [...new Set(leases.map(({ job }) => job))].filter((job) => job.startsWith(typed))
  // The node has a message for a job that does not run here.
  const ended = await answer(
    client.provider.end.$post({ json: { job: jobs.length === 1 ? (jobs[0] ?? typed) : typed } })
  )
  if (output.json) return printJson(output, ended)
  output.err.line(`${ended.ending.join(', ')} can save a checkpoint and will then stop`)
}
