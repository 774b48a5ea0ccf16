/** The node's side of `handover.ts`. An unconfined node inherits nothing, and opens everything itself. */
import { fstatSync, readFileSync, readSync } from 'node:fs'

/** Holds a JSON object with a descriptor for each name: `file PATH`, `tcp HOST PORT` or `udp HOST PORT`. */
export const INHERITED = '_SWARM_INHERITED'

const descriptors = new Map(Object.entries<number>(JSON.parse(process.env[INHERITED] ?? '{}')))
// In a child process, the same numbers would be other files.
delete process.env[INHERITED]

/**
 * The option for `listen` or `bind` that uses root's socket. The caller owns it, so it is returned only once.
 * @param host empty for all addresses of IPv4 and IPv6
 */
export function takeSocket(protocol: 'tcp' | 'udp', host: string, port: number): { fd: number } | undefined {
  const name = `${protocol} ${host} ${port}`
  const fd = descriptors.get(name)
  descriptors.delete(name)
  return fd === undefined ? undefined : { fd }
}

/** Reads the monitor's copy of a file, or else the file itself. */
export function readInherited(path: string): Buffer {
  const fd = descriptors.get(`file ${path}`)
  if (fd === undefined) return readFileSync(path)
  const bytes = Buffer.alloc(fstatSync(fd).size)
  return bytes.subarray(0, readSync(fd, bytes, { position: 0 }))
}
