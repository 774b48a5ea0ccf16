/** `sim interop`: runs a gossipsub-interop script (from libp2p/test-plans) on the simulator's GossipSub model. */
import { table } from '../../../node/app/format/table.ts'
import { readGivenText } from '../../../node/app/command/given-file.ts'
import { runInterop } from '../../sim/interop/run.ts'
import { readInteropScript } from '../../sim/interop/script.ts'
import { runAction } from './action.ts'

/** Flags of `sim interop`. */
export interface InteropFlags {
  nodes?: number
  seed: number
  json?: true
}

/** Runs a `params.json` and prints one row per message, as gossipsub-interop's analysis does. */
export function runInteropScript(file: string, flags: InteropFlags): Promise<void> {
  return runAction(flags.json, async ({ out, json }) => {
    const script = readScript(file, flags.nodes)
    const startMs = performance.now()
    const result = runInterop(script, { seed: flags.seed })
    const seconds = (performance.now() - startMs) / 1_000
    if (json) return out.line(JSON.stringify(result))
    const rows = result.messages.map(({ message, topic, publisher, p50Ms, lastMs, duplicatesPerNode, reached }) => [
      message,
      topic,
      String(publisher),
      `${lastMs} ms`,
      `${p50Ms} ms`,
      duplicatesPerNode.toFixed(2),
      `${(reached * 100).toFixed(1)} %`
    ])
    const right = true
    const columns = [
      { head: 'message', right },
      { head: 'topic', least: 8 },
      { head: 'from', leaveOut: 1, right },
      { head: 'max latency', right },
      { head: 'p50', leaveOut: 2, right },
      { head: 'duplicates per node', leaveOut: 3, right },
      { head: 'reached', right }
    ]
    out.line(table(out, columns, rows))
    out.line(`${result.nodes} nodes, seed ${result.seed}, ${script.endMs / 1_000} s in ${seconds.toFixed(1)} s`)
  })
}

function readScript(file: string, nodes: number | undefined) {
  return readInteropScript(readGivenText(file), nodes)
}
