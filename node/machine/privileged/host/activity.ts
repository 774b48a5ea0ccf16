/** What a job runs and connects to at one moment, from `/proc`. */
import { createReadStream } from 'node:fs'
import { text } from 'node:stream/consumers'

/** The job decides how much there is to read. */
const MAX_TABLE_BYTES = 2 ** 20
const MAX_PROCESSES = 256
const MAX_COMMAND_BYTES = 1024

export interface JobActivity {
  /** The first words of its processes' commands. Empty in the process sandbox. */
  commands: string[][]
  /** Its TCP sockets, also those in TIME_WAIT. Empty without a network namespace. */
  sockets: Array<{ localPort: number; remoteAddress: string; remotePort: number }>
}

/** Rejects if it cannot list all sockets. @param networkPid a process in the job's network namespace */
export async function readActivity(pids: number[], networkPid: number | undefined): Promise<JobActivity> {
  const commands: string[][] = []
  const sockets: JobActivity['sockets'] = []
  for (const name of networkPid === undefined ? [] : ['tcp', 'tcp6']) {
    const table = await text(createReadStream(`/proc/${networkPid}/net/${name}`, { end: MAX_TABLE_BYTES }))
    if (table.length > MAX_TABLE_BYTES) throw new Error('the job has too many sockets to list')
    for (const [, local, address = '', remote] of table.matchAll(/^ *\d+: \w+:(\w+) (\w+):(\w+)/gm))
      sockets.push({ localPort: Number(`0x${local}`), remoteAddress: ipOf(address), remotePort: Number(`0x${remote}`) })
  }
  for (const pid of pids.slice(0, MAX_PROCESSES)) {
    const line = await text(createReadStream(`/proc/${pid}/cmdline`, { end: MAX_COMMAND_BYTES })).catch(() => '')
    commands.push(line.split('\0'))
  }
  return { commands, sockets }
}

/** The kernel prints an address as little-endian words. */
function ipOf(hex: string): string {
  const bytes = Buffer.from(hex, 'hex').swap32()
  return bytes.length === 4 ? bytes.join('.') : bytes.toString('hex').replaceAll(/.{4}(?!$)/g, '$&:')
}
