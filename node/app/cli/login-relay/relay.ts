/**
 * `swarm slurm relay`: runs a relay on a login node, through which providers on compute nodes without internet access
 * connect. A relay runs only while its state file in the shared home directory refers to it, so any login node can stop
 * it by deleting that file.
 */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { rm } from 'node:fs/promises'
import { isIP } from 'node:net'
import { dirname } from 'node:path'
import { makeFolder } from '../../../core/disk/folder.ts'
import { replaceFile } from '../../../core/disk/replace-file.ts'
import { pause } from '../../../core/waiting.ts'
import { until } from '../../../machine/privileged/host/wait.ts'
import { type Relay, readRelay, relayFile } from '../../../network/login-relay/file.ts'
import { findRelay } from '../../../network/login-relay/link.ts'
import { serveRelay } from '../../../network/login-relay/server.ts'
import type { Invocation } from '../../command/command.ts'
import { type ErrorReport, internalError, UsageError } from '../../command/errors.ts'
import { CLI_ARGV } from '../../connection/background.ts'
import { type Output, printJson } from '../../terminal/output.ts'

const POLL_MS = 2000
/** NFS caching may keep a deleted file visible for a minute. */
const WAIT_MS = 90_000

interface RelayFlags {
  address?: string
  port?: string
  foreground?: true
  stop?: true
}

export async function runRelay({ flags, output, env }: Invocation<RelayFlags>): Promise<void> {
  const { address, port } = flags
  if (address !== undefined && isIP(address) === 0)
    throw new UsageError('--address takes an IP address', 'choose one that `ip address` shows')
  if (port !== undefined && !(/^[1-9]\d*$/.test(port) && Number(port) <= 65_535))
    throw new UsageError('--port takes a number from 1 to 65535', 'for example: --port 4180')
  const file = relayFile(env)
  const saved = await readRelay(file)
  if (flags.stop) return await stop(file, saved, output)
  if (saved === undefined || (await findRelay(saved)) === undefined)
    return flags.foreground ? await serve(file, flags, output) : print(output, await detach(file, flags, env))
  const matchesFlags =
    Number(port ?? saved.port) === saved.port && (address === undefined || saved.addresses.join() === address)
  if (matchesFlags && !flags.foreground) return print(output, saved)
  throw new UsageError(
    `a relay already runs on ${saved.host}, port ${saved.port}`,
    'first run: swarm slurm relay --stop'
  )
}

function print(output: Output, { host, pid, addresses, port }: Relay): void {
  if (output.json) return printJson(output, { host, pid, addresses, port })
  output.out.line(`the relay runs on ${host}, port ${port} (pid ${pid})`)
  output.err.line('your providers on this cluster now use it; check that your site allows tunnels through login nodes')
  output.err.line('stop it with: swarm slurm relay --stop')
}

async function serve(file: string, { address, port }: RelayFlags, output: Output): Promise<void> {
  using server = await serveRelay({ address, port: Number(port ?? 0) }).catch((error: Error) => {
    throw internalError('ERR_RELAY', `the relay cannot listen (${error.message})`, 'choose another --port or --address')
  })
  const { relay } = server
  if (relay.addresses.length === 0)
    throw internalError('ERR_RELAY', 'this machine has no network address', 'run this on a login node')
  const stopped = new AbortController()
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.once(signal, () => stopped.abort())
  await makeFolder(dirname(file), 0o700)
  await replaceFile(file, JSON.stringify(relay), { mode: 0o600 })
  print(output, relay)
  while ((await readRelay(file).catch(() => relay))?.password === relay.password) {
    if (stopped.signal.aborted) return await rm(file, { force: true })
    await pause(POLL_MS, stopped.signal).catch(() => {})
  }
}

async function detach(file: string, { address, port }: RelayFlags, env: NodeJS.ProcessEnv): Promise<Relay> {
  const [program = '', ...args] = [...CLI_ARGV, 'slurm', 'relay', '--foreground', '--json']
  if (address !== undefined) args.push('--address', address)
  if (port !== undefined) args.push('--port', port)
  const child = spawn(program, args, { detached: true, env, stdio: ['ignore', 'pipe', 'ignore'] })
  using _ = setTimeout(() => child.kill('SIGKILL'), WAIT_MS)
  // The child prints one short JSON result, in a single write.
  const [firstOutput] = await Promise.race([once(child.stdout, 'data'), once(child, 'close').then(() => ['{}'])])
  child.stdout.destroy()
  child.unref()
  const { error, pid } = JSON.parse(String(firstOutput)) as { error?: ErrorReport; pid?: number }
  const relay = await readRelay(file)
  if (pid !== undefined && relay !== undefined) return relay
  const { message = 'the relay did not start', hint = 'to see why, add --foreground' } = error ?? {}
  throw internalError('ERR_RELAY', message, hint)
}

async function stop(file: string, relay: Relay | undefined, output: Output): Promise<void> {
  await rm(file, { force: true })
  if (relay !== undefined && !output.json) output.err.line(`stopping the relay on ${relay.host} …`)
  if (relay !== undefined && !(await until(async () => (await findRelay(relay)) === undefined, WAIT_MS, 250)))
    throw internalError('ERR_RELAY', 'the relay has not stopped', `run on ${relay.host}: kill ${relay.pid}`)
  if (output.json) printJson(output, { stopped: relay !== undefined })
  else output.out.line(relay === undefined ? 'no relay is running' : 'the relay has stopped')
}
