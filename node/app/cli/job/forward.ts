/** `swarm job forward JOB PORT…`: makes ports of a running job available on this machine. */
import { responseJson, serverEvents } from '../../http/client.ts'
import type { ForwardEvent } from '../../http/forward/forwarding.ts'
import type { Invocation } from '../../command/command.ts'
import { internalError } from '../../command/errors.ts'
import { ExitCode } from '../../command/exit-codes.ts'
import { plain } from '../../format/text.ts'
import { INTERRUPT_EXIT_CODE, listenForInterrupt } from '../../terminal/interrupt.ts'
import { connectToJob } from '../../connection/resolve-job.ts'
import type { Output } from '../../terminal/output.ts'
import { parseForward } from './port-argument.ts'

/** Runs until Ctrl+C or the end of the job. With `--json`, prints each event as one line of JSON. */
export async function forwardPorts(invocation: Invocation<unknown>): Promise<number> {
  const { args, output } = invocation
  const ports = args.slice(1).map(parseForward)
  const { client, job } = await connectToJob(invocation)
  using interrupt = listenForInterrupt()
  const response = client.jobs[':job'].forward.$post(
    { param: { job }, json: { ports } },
    { init: { signal: interrupt.signal } }
  )
  const print = printerTo(output)
  try {
    for await (const event of serverEvents<ForwardEvent>(response)) {
      if (output.json) output.out.line(JSON.stringify(event))
      else print(event)
      if (event.type === 'ended') return ExitCode.ok
    }
  } catch (error) {
    // If the node died mid-stream, the status request below reports that.
    const isConnectionReset = (error as { code?: unknown }).code === 'ECONNRESET'
    if (!interrupt.signal.aborted && !isConnectionReset) throw error
  }
  if (interrupt.signal.aborted) return INTERRUPT_EXIT_CODE
  await responseJson(client.status.$get())
  throw internalError('ERR_NODE_UNREACHABLE', 'the node has closed the ports', 'run the command again')
}

/** Prints events in human-readable form: addresses to stdout, and everything else to stderr. */
function printerTo({ out, err }: Output): (event: ForwardEvent) => void {
  const { dim, yellow } = err.colors
  let hasRun = false
  return (event) => {
    switch (event.type) {
      case 'listening': {
        if (event.wanted !== undefined) err.line(`local port ${event.wanted} is in use, so another one was chosen:`)
        return out.line(`127.0.0.1:${event.local} → port ${event.port} ${targetText(event.rank)}`)
      }
      case 'running': {
        const names = event.providers.map((name, rank) =>
          event.providers.length > 1 ? `${plain(name)} (rank ${rank})` : plain(name)
        )
        const providerList = names.join(', ')
        err.line(
          hasRun
            ? `the job now runs on ${providerList}; new connections go there`
            : dim(`the job runs on ${providerList}; Ctrl+C closes the ports`)
        )
        hasRun = true
        return
      }
      case 'waiting':
        return err.line(
          hasRun
            ? 'the job is restarting; connections wait until it is running'
            : 'the job is not running yet; connections wait until it is'
        )
      case 'refused':
        return err.line(`${yellow(`port ${event.port}:`)} ${plain(event.reason)}`)
      case 'ended':
        return err.line('the job has ended, and its ports are closed')
    }
  }
}

function targetText(rank: number | undefined): string {
  return rank === undefined ? 'of the job' : `of rank ${rank}`
}
