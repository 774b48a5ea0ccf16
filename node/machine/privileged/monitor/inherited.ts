/** Sockets and files that root has opened for a confined node. Any other node opens them itself. */
import { fstatSync, readFileSync, readSync } from 'node:fs'
import { handover } from './confined.ts'

const takenFds = new Set<number>()

/**
 * The `listen` or `bind` option for using a socket that root has bound. The caller takes ownership, so each socket is
 * returned only once.
 * @param host empty for all IPv4 and IPv6 addresses
 */
export function takeSocket(protocol: 'tcp' | 'udp', host: string, port: number): { fd: number } | undefined {
  const bound = handover()?.ports.find((each) => each.protocol === protocol && each.host === host && each.port === port)
  if (bound === undefined || takenFds.has(bound.fd)) return undefined
  takenFds.add(bound.fd)
  return { fd: bound.fd }
}

/** Reads the monitor's copy of a file, or else the file itself. */
export function readInherited(path: string): Buffer {
  const fd = handover()?.fileFds[path]
  if (fd === undefined) return readFileSync(path)
  const bytes = Buffer.alloc(fstatSync(fd).size)
  return bytes.subarray(0, readSync(fd, bytes, { position: 0 }))
}
