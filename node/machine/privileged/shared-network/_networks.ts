/** Shared networks whose streams lead directly to each other, and Python programs in them. */
import { chmodSync, mkdtempSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import ava, { type ExecutionContext } from 'ava'
import { execa } from 'execa'
import { canSwitchUser } from '../host/_other-user.ts'
import { findTool } from '../host/command.ts'
import { findCompiler } from './build.ts'
import { SharedNetwork } from './shared-network.ts'

const canRun = canSwitchUser() && findCompiler() !== undefined && findTool('python3') !== undefined
export const test = canRun ? ava.serial : ava.serial.skip
export const NEEDS = '[needs root, cc, python3]'

export const stateDir = mkdtempSync('/tmp/swarm-shared-')
chmodSync(stateDir, 0o755)
ava.after.always(() => rmSync(stateDir, { recursive: true, force: true }))

export const A = '100.64.0.1'
export const B = '100.64.0.2'
export const HEAD = '100.64.255.1'

export const PRELUDE = `
import asyncio, errno, os, select, struct, subprocess, sys, time
from socket import *
A, B, HEAD = "${A}", "${B}", "${HEAD}"
def outcome(call):
    try: return call()
    except OSError as error: return errno.errorcode.get(error.errno, type(error).__name__)
def read(connection): return outcome(connection.makefile("rb").read)
def reset(connection):
    connection.setsockopt(SOL_SOCKET, SO_LINGER, struct.pack("ii", 1, 0))
    connection.close()
`

export interface User {
  uid: number
  env: Record<string, string>
}

export interface Member extends User {
  network: SharedNetwork
}

export const STRANGER: User = { uid: 54_299, env: {} }

export async function member(t: ExecutionContext, index: number): Promise<Member> {
  const folder = mkdtempSync(join(stateDir, 'job-'))
  chmodSync(folder, 0o755)
  const uid = 54_200 + index
  const network = await SharedNetwork.open({ name: String(index).repeat(10), folder, uid, stateDir })
  t.teardown(() => network.close())
  return { uid, network, env: network.env }
}

/** The first is the head. */
export async function pair(t: ExecutionContext): Promise<[Member, Member]> {
  const a = await member(t, 1)
  const b = await member(t, 2)
  await a.network.assignAddresses([`${A}/16`, 'fd00::1/64', `${HEAD}/32`])
  await b.network.assignAddresses([`${B}/16`])
  await a.network.routeStreams([B], (address, port) => b.network.connect(port, address, A))
  await b.network.routeStreams([A, HEAD], (address, port) => a.network.connect(port, address, B))
  return [a, b]
}

/** `line` gives the next line of its output, and `go` answers its `input()`. */
export function python(t: ExecutionContext, { uid, env }: User, code: string) {
  const options = { uid, gid: uid, env, extendEnv: false, cwd: '/', timeout: 60_000, reject: false }
  const child = execa(findTool('python3') ?? '', ['-uc', PRELUDE + code], options)
  t.teardown(() => void child.kill('SIGKILL'))
  const lines = createInterface({ input: child.stdout })[Symbol.asyncIterator]()
  return {
    line: async (): Promise<string> => (await lines.next()).value ?? `ended: ${(await child).stderr}`,
    go: (): void => void child.stdin.write('\n')
  }
}
