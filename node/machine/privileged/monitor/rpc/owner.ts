/** The owner name that prefixes a confined node's host resources, and separates them from other nodes' jobs. */
import { existsSync, mkdirSync, readFileSync, renameSync, statSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { Cgroups } from '../../cgroup.ts'
import { detectLayout } from '../../host/cgroup-layout.ts'
import { namesIn, readText } from '../../host/read.ts'
import { checkOwner, namespacePrefix, NETNS_FOLDER } from '../../names.ts'

/**
 * The name derives from the node's key, which a confined node can replace. With another node's name it could destroy
 * that node's jobs, so root pins the name at the first confined start. A copy of the directory has a new inode, and can
 * become another node.
 */
export function pinnedOwner(stateDir: string, derive: () => string): string {
  mkdirSync(stateDir, { recursive: true, mode: 0o700 })
  const file = join(stateDir, 'owner')
  const inode = String(statSync(stateDir, { bigint: true }).ino)
  if (existsSync(file) && readText(`${file}.inode`) === inode) return readFileSync(file, 'utf8')
  const owner = derive()
  checkOwner(owner)
  writeFileSync(`${file}.new`, owner, { mode: 0o600, flush: true })
  renameSync(`${file}.new`, file)
  writeFileSync(`${file}.inode`, inode, { mode: 0o600, flush: true })
  return owner
}

/**
 * Whether a job name belongs to another node, judging by namespaces and cgroups. A job's link, its nftables table and
 * its wireguard-go are named without the owner, so a teardown of that name would remove them.
 */
export function isForeignJob(owner: string, name: string): boolean {
  const namespaces = namesIn(NETNS_FOLDER)
  const owners = new Set(namespaces.flatMap((each) => /^swarm-([0-9a-z]+)-/.exec(each)?.[1] ?? []))
  owners.delete(owner)
  if (owners.size === 0) return false
  const cgroups = new Cgroups(detectLayout())
  const ownsJob = (candidate: string): boolean =>
    namespaces.includes(namespacePrefix(candidate) + name) || cgroups.jobs(candidate).includes(name)
  return [...owners].some(ownsJob) && !ownsJob(owner)
}
