/** Lets a test look into a deputy without waking it, and while its user's node is off. */
import { existsSync, readdirSync, symlinkSync } from 'node:fs'
import { join } from 'node:path'

/** The data directory of a host's only deputy. It is a link, because the real path is too long for a socket. */
export function deputyDataDir(hostDataDir: string): string {
  const link = `${hostDataDir}-deputy`
  const [user = ''] = readdirSync(join(hostDataDir, 'deputies'))
  const dataDir = join(hostDataDir, 'deputies', user, 'home/node')
  if (existsSync(dataDir) && !existsSync(link)) symlinkSync(dataDir, link)
  return link
}
