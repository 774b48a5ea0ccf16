/**
 * `swarm grant add`, `list` and `remove`. A grant lets a confined node access one file or directory. The node's
 * privileged monitor process keeps the grants.
 */
import { existsSync } from 'node:fs'
import { resolve } from 'node:path'
import { text } from 'node:stream/consumers'
import { hasRootSettings } from '../../../core/config/root-settings.ts'
import { isWithin } from '../../../machine/privileged/host/within.ts'
import {
  MANUAL_GRANT_OWNER,
  type Grant,
  type RequestedGrant
} from '../../../machine/privileged/monitor/grants/grant.ts'
import { resolveLinks } from '../../../machine/privileged/monitor/grants/paths.ts'
import { asRoot } from '../../../core/installation.ts'
import type { Invocation } from '../../command/command.ts'
import { UsageError } from '../../command/errors.ts'
import { findNode, nodeNotRunningError } from '../../connection/connect.ts'
import { printTable } from '../../format/table.ts'
import { plain } from '../../format/text.ts'
import { dateTime } from '../../format/units.ts'
import { nodeRequest } from '../../http/client.ts'
import { callMonitor } from '../../http/grants/monitor.ts'
import { folderGrants } from '../../http/grants/needs.ts'
import { isAlive } from '../../http/socket.ts'
import { type Output, printJson } from '../../terminal/output.ts'

export async function addGrant(invocation: Invocation<{ write?: true; request?: string }>): Promise<void> {
  const { args, flags, output } = invocation
  if (flags.request !== undefined) return await sendRequest(invocation, flags.request)
  const dataDir = await confinedDataDir(invocation)
  const path = resolve(args[0] ?? '')
  if (!flags.write && !existsSync(path))
    throw new UsageError(`${path} does not exist`, 'check its name, or add --write to create a directory for results')
  const add = async (owner: string, wanted: RequestedGrant[]) =>
    await callMonitor(dataDir, { type: 'add', owner, wanted, pid: process.pid })
  // Also grant the git files outside the directory. Without them, an upload would include files that git ignores. These
  // grants end together with the directory's grant.
  const realPath = resolveLinks(path).path
  const gitGrants = (await folderGrants(realPath)).flatMap(({ isBrief: _, ...grant }) =>
    isWithin(grant.path, realPath) ? [] : grant
  )
  const owner = `${MANUAL_GRANT_OWNER} ${realPath}`
  await add(owner, gitGrants)
  const grants = await add(MANUAL_GRANT_OWNER, [{ path, access: flags.write ? 'write' : 'read' }]).catch(
    async (error: unknown) => {
      const all = await callMonitor(dataDir, { type: 'list' })
      if (!all.some((grant) => grant.path === realPath)) await callMonitor(dataDir, { type: 'release', owner })
      throw error
    }
  )
  printGrants(output, grants)
}

export async function listGrants(invocation: Invocation<object>): Promise<void> {
  printGrants(invocation.output, await callMonitor(await confinedDataDir(invocation), { type: 'list' }))
}

export async function removeGrant(invocation: Invocation<object>): Promise<void> {
  const path = resolve(invocation.args[0] ?? '')
  printGrants(invocation.output, await callMonitor(await confinedDataDir(invocation), { type: 'remove', path }))
}

/**
 * For the Python client: sends stdin as an API request, with the grants that it needs, and prints the response's status
 * and body.
 */
async function sendRequest({ args, flags, env, output }: Invocation<object>, method: string): Promise<void> {
  const { socket } = await findNode(flags, env)
  const body = await text(process.stdin)
  const response = await nodeRequest(socket, `http://localhost${args[0]}`, { method, ...(body === '' ? {} : { body }) })
  printJson(output, { status: response.status, body: await response.text() })
}

async function confinedDataDir({ flags, env }: Invocation<object>): Promise<string> {
  const node = await findNode(flags, env)
  if (!(await isAlive(node.socket))) throw nodeNotRunningError(node, flags)
  if (hasRootSettings(node.dataDir)) return node.dataDir
  throw new UsageError('this node is not confined, so it needs no grants', 'see `swarm status`')
}

function printGrants(output: Output, all: readonly Grant[]): void {
  const grants = all.map(({ path, access, owner, endsAt, holder }) => ({
    path,
    access,
    owner,
    endsAt: holder ? undefined : endsAt
  }))
  if (output.json) printJson(output, { grants })
  else if (grants.length === 0) output.err.line(`no grants; \`${asRoot('run')}\` grants what a job needs`)
  else
    printTable(output.out, grants, [
      { head: 'PATH', cell: ({ path }) => plain(path) },
      { head: 'ACCESS', cell: ({ access }) => access },
      { head: 'OWNER', cell: ({ owner }) => plain(owner) },
      { head: 'ENDS', cell: ({ endsAt }) => (endsAt === undefined ? 'when removed' : dateTime(endsAt)) }
    ])
}
