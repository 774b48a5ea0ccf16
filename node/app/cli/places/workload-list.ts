/** Builds `swarm map list`, `tune list` and `pipeline list`, which show the deputy's workloads too. */
import type { Action } from '../../command/command.ts'
import { connect } from '../../connection/connect.ts'
import type { ApiClient } from '../../http/client.ts'
import { type Output, printJson } from '../../terminal/output.ts'
import { findDeputy } from './find-deputy.ts'

type Key = 'maps' | 'studies' | 'steps'

/** @param key of the workloads in the node's response */
export function workloadListCommand<K extends Key, List extends Record<K, Array<{ openedAt: number }>>>(
  key: K,
  request: (client: ApiClient) => Promise<List>,
  print: (list: List, output: Output, hasDeputy: boolean) => void
): Action<object> {
  return async (invocation) => {
    const { output } = invocation
    const show = (list: List, hasDeputy: boolean): void =>
      output.json ? printJson(output, list) : print(list, output, hasDeputy)
    using deputy = await findDeputy(invocation)
    const list = await request(await connect(invocation))
    if (deputy === undefined) return show(list, false)
    const reported = deputy.reported<Key>(key)
    const { rows, lacks } = reported.lacks === 'none' ? reported : ((await deputy.ask<Key>(key, {})) ?? reported)
    const all = [...list[key], ...rows.map((row) => deputy.listed(row))]
    show({ ...list, [key]: all.sort((a, b) => b.openedAt - a.openedAt) }, true)
    deputy.printNotes(output.err, lacks === 'none')
  }
}
