/** Follows workloads that outlive their command, such as maps and studies, and prints how to reattach. */
import { ExitCode } from '../command/exit-codes.ts'
import { INTERRUPT_EXIT_CODE, listenForInterrupt } from '../terminal/interrupt.ts'
import { isOnHost, type Output, printJson, type Sink } from '../terminal/output.ts'

/** Maps subcommands, such as `map stop`, to their descriptions. */
export type Commands = Readonly<Record<string, string>>

export interface FollowWorkOptions<View> {
  isDetached: boolean
  /** What `--json` prints in detached mode. Default: the first view. */
  brief?: object
  /** The message on detaching, such as `the map continues in the background`. */
  goesOn: string
  commands: Commands
  /** Waits for the view that follows this one. */
  next: (view: View, signal: AbortSignal) => Promise<View>
  /** Renders each view, including the last. */
  show: (view: View) => void
  /** Finishes the live output of `show`. */
  close: () => void
  /** Prints the outcome and returns the exit code. */
  end: (view: View) => Promise<number>
}

/** Follows a workload until it ends or the user interrupts, and returns the exit code. */
export async function followWork<View extends { name: string; state: string }>(
  output: Output,
  initialView: View,
  { isDetached, brief = initialView, goesOn, commands, next, show, close, end }: FollowWorkOptions<View>
): Promise<number> {
  const { err, out } = output
  if (isDetached) {
    if (output.json) printJson(output, brief)
    else out.line(initialView.name)
    printDetached(err, goesOn, initialView.name, commands)
    return ExitCode.ok
  }
  using interrupt = listenForInterrupt()
  let view = initialView
  try {
    for (show(view); view.state === 'running'; show(view)) view = await next(view, interrupt.signal)
  } catch (error) {
    close()
    if (!interrupt.signal.aborted) throw error
    err.line()
    printDetached(err, goesOn, view.name, commands)
    if (output.json) printJson(output, view)
    return INTERRUPT_EXIT_CODE
  }
  close()
  return await end(view)
}

let sleepNote: string | undefined

/** Sets the line in which `printDetached` says whether this machine may sleep. */
export function noteSleep(text: string): void {
  sleepNote = text
}

/** @param host the name of the deputy's host, as plain text */
export function noteDeputy(host: string): void {
  noteSleep(`your deputy on ${host} manages it; you can close this machine`)
}

/** For work that this node queues and restarts. */
export function printDetached(err: Pick<Sink, 'line'>, goesOn: string, name: string, commands: Commands): void {
  printReattachHint(err, goesOn, name, commands)
  if (sleepNote !== undefined) err.line(sleepNote)
  else if (!isOnHost()) err.line('queued work needs this machine awake; to let it sleep, submit with --on HOST')
}

export function printReattachHint(
  { line }: Pick<Sink, 'line'>,
  goesOn: string,
  name: string,
  commands: Commands
): void {
  const width = Math.max(...Object.keys(commands).map(({ length }) => length))
  line(`${goesOn}:`)
  for (const [subcommand, meaning] of Object.entries(commands))
    line(`  swarm ${subcommand} ${name}    ${' '.repeat(width - subcommand.length)}${meaning}`)
}
