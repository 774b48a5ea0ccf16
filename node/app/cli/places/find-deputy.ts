/** Tells whether the user has a deputy. Without one, a command loads nothing else and sends no request. */
import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { readJsonSync } from '../../../core/text/json.ts'
import type { Invocation } from '../../command/command.ts'
import { findNode, type NodeLocation } from '../../connection/connect.ts'
import { isOnHost } from '../../terminal/output.ts'
import type { DeputyWork } from '../../remote/deputy-work.ts'

export async function nodeWithDeputy({ flags, env }: Invocation<object>): Promise<NodeLocation | undefined> {
  const node = await findNode(flags, env)
  return readJsonSync<{ deputy?: object }>(join(node.dataDir, 'deputy.json'))?.deputy === undefined ? undefined : node
}

/** The file stays when she removes her deputy. */
export async function hadDeputy({ flags, env }: Invocation<object>): Promise<boolean> {
  return existsSync(join((await findNode(flags, env)).dataDir, 'deputy.json'))
}

/**
 * If the user has a deputy, this starts her node unless it runs, and asks the host for the report. Undefined also with
 * `--on`, which chooses one node.
 */
export async function findDeputy(invocation: Invocation<object>): Promise<DeputyWork | undefined> {
  const node = isOnHost() ? undefined : await nodeWithDeputy(invocation)
  return node && (await (await import('../../remote/deputy-work.ts')).openDeputyWork(node, invocation))
}
