/** `swarm grant add`, `list` and `remove`. */
import { existsSync } from 'node:fs'
import { resolve } from 'node:path'
import { text } from 'node:stream/consumers'
import { hasRootSettings } from '../../../core/config/root-settings.ts'
import { isWithin } from '../../../machine/privileged/host/within.ts'
import { BY_HAND, type Grant, type Wanted } from '../../../machine/privileged/monitor/grants/grant.ts'
import { resolveLinks } from '../../../machine/privileged/monitor/grants/paths.ts'
import type { Invocation } from '../../command/command.ts'
import { UsageError } from '../../command/errors.ts'
import { findNode, notRunning } from '../../connection/connect.ts'
import { printTable } from '../../format/table.ts'
import { plain } from '../../format/text.ts'
import { dateTime } from '../../format/units.ts'
import { nodeRequest } from '../../http/client.ts'
import { askMonitor } from '../../http/grants/monitor.ts'
import { ofFolders } from '../../http/grants/needs.ts'
import { isAlive } from '../../http/socket.ts'
import { type Output, printJson } from '../../terminal/output.ts'

export async function addGrant(invocation: Invocation<{ write?: true; request?: string }>): Promise<void> {
  const { args, flags, output } = invocation
  if (flags.request !== undefined) return await sendRequest(invocation, flags.request)
  const dataDir = await confinedDataDir(invocation)
  const path = resolve(args[0] ?? '')
  if (!flags.write && !existsSync(path))
    throw new UsageError(`${path} does not exist`, 'check its name, or add --write to create a directory for results')
  const add = async (owner: string, wanted: Wanted[]) =>
    await askMonitor(dataDir, { type: 'add', owner, wanted, pid: process.pid })
  // Without git's files, an upload of the directory would have what git ignores. They end with its grant.
  const real = resolveLinks(path).path
  const ofGit = (await ofFolders(real)).flatMap(({ isBrief: _, ...one }) => (isWithin(one.path, real) ? [] : one))
  const owner = `${BY_HAND} ${real}`
  await add(owner, ofGit)
  const grants = await add(BY_HAND, [{ path, access: flags.write ? 'write' : 'read' }]).catch(
    async (error: unknown) => {
      const all = await askMonitor(dataDir, { type: 'list' })
      if (!all.some((one) => one.path === real)) await askMonitor(dataDir, { type: 'release', owner })
      throw error
    }
  )
  printGrants(output, grants)
}

export async function listGrants(invocation: Invocation<object>): Promise<void> {
  printGrants(invocation.output, await askMonitor(await confinedDataDir(invocation), { type: 'list' }))
}

export async function removeGrant(invocation: Invocation<object>): Promise<void> {
  const path = resolve(invocation.args[0] ?? '')
  printGrants(invocation.output, await askMonitor(await confinedDataDir(invocation), { type: 'remove', path }))
}

/** For the Python client: sends stdin to a route with the grants that it needs, and prints the status and the answer. */
async function sendRequest({ args, flags, env, output }: Invocation<object>, method: string): Promise<void> {
  const { socket } = await findNode(flags, env)
  const body = await text(process.stdin)
  const response = await nodeRequest(socket, `http://localhost${args[0]}`, { method, ...(body === '' ? {} : { body }) })
  printJson(output, { status: response.status, body: await response.text() })
}

async function confinedDataDir({ flags, env }: Invocation<object>): Promise<string> {
  const place = await findNode(flags, env)
  if (!(await isAlive(place.socket))) throw notRunning(place, flags)
  if (hasRootSettings(place.dataDir)) return place.dataDir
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
  else if (grants.length === 0) output.err.line('no grants; `sudo swarm run` grants what a job needs')
  else
    printTable(output.out, grants, [
      { head: 'PATH', cell: ({ path }) => plain(path) },
      { head: 'ACCESS', cell: ({ access }) => access },
      { head: 'OWNER', cell: ({ owner }) => plain(owner) },
      { head: 'ENDS', cell: ({ endsAt }) => (endsAt === undefined ? 'when removed' : dateTime(endsAt)) }
    ])
}
