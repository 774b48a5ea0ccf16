/** Finds the user at the other end of a loopback connection. TCP has no peer credentials, so this reads /proc/net. */
import { createReadStream } from 'node:fs'
import { readFile } from 'node:fs/promises'
import type { Socket } from 'node:net'
import { release } from 'node:os'
import { text } from 'node:stream/consumers'
import { unlessMissing } from '../../../core/disk/missing.ts'
import { Queue } from '../../../core/queues.ts'
import { handover } from '../../../machine/privileged/monitor/confined.ts'

/** Under WSL, the browser runs on Windows, and its sockets need not be in Linux's tables. */
export const CAN_FIND_CLIENT_USER = process.platform === 'linux' && !/microsoft/i.test(release())

/** The kernel prints a table page by page, and can skip a row while other sockets close. */
const MAX_READS = 3
const IPV4_MAPPED_PREFIX = '0000000000000000FFFF0000'

/** A read walks all sockets of the machine, so many connections at once must not fill the thread pool. */
const reads = new Queue()

/**
 * @param socket accepted on an IPv4 address. Its client may be an IPv6 socket, as in Java.
 * @returns undefined if no process has the client's end open any more
 */
export async function clientUid(socket: Socket): Promise<number | undefined> {
  const client = tableAddress(socket.remoteAddress, socket.remotePort)
  const server = tableAddress(socket.localAddress, socket.localPort)
  for (let read = 0; read < MAX_READS; read++) {
    const tables = await reads.run(async () => (socket.destroyed ? [] : await readTables()))
    for (const row of tables.flatMap((table) => table.split('\n'))) {
      if (!row.includes(client)) continue
      const [, local, remote, , , , , uid, , inode] = row.replaceAll(IPV4_MAPPED_PREFIX, '').trim().split(/ +/)
      // A closed socket has no inode, and its uid reads as root's.
      if (local === client && remote === server && inode !== '0') return Number(uid)
    }
  }
  return undefined
}

async function readTables(): Promise<string[]> {
  const inheritedFds = handover()?.tcpTableFds
  if (inheritedFds !== undefined)
    return await Promise.all(inheritedFds.map((fd) => text(createReadStream('', { fd, start: 0, autoClose: false }))))
  const tables = ['tcp', 'tcp6'].map((name) => readFile(`/proc/self/net/${name}`, 'latin1').catch(unlessMissing))
  return (await Promise.all(tables)).filter((table) => table !== undefined)
}

/** An IPv4 address and port as the tables print them, such as `0100007F:1F90`. */
function tableAddress(address = '0.0.0.0', port = 0): string {
  const host = Buffer.from(address.split('.').map(Number)).swap32().toString('hex')
  return `${host}:${port.toString(16).padStart(4, '0')}`.toUpperCase()
}
