/** Redacts text for a public issue: removes the host name, the user name, the home directory and full GPU UUIDs. */
import { homedir, hostname, userInfo } from 'node:os'

interface Names {
  host: string
  home: string
  user: string
}

/** Replaces everything that identifies this machine or its user with placeholders. */
export function shareable(text: string, names: Names = localNames()): string {
  const { host, home, user } = names
  let redacted = text.replace(/\b(GPU|MIG)-[0-9a-f]{4}[0-9a-f-]{28,}/gi, (id) => `${id.slice(0, 8)}…`)
  // A home directory of `/` would match everywhere.
  if (home.length > 1) redacted = redacted.replaceAll(home, '~')
  for (const [name, replacement] of [
    [host, 'HOST'],
    [host.split('.')[0] ?? '', 'HOST'],
    [user, 'USER']
  ] as const) {
    const isGeneric = name.length < 3 || GENERIC_NAMES.has(name)
    if (!isGeneric)
      redacted = redacted.replace(new RegExp(`(?<![\\w-])${RegExp.escape(name)}(?![\\w-])`, 'gi'), replacement)
  }
  return redacted
}

/** Generic names that identify nobody, and that also occur as ordinary words in the report. */
const GENERIC_NAMES = new Set(['root', 'localhost', 'debian', 'ubuntu', 'linux', 'swarm', 'nvidia', 'gpu'])

function localNames(): Names {
  return { host: hostname(), home: homedir(), user: userName() }
}

/** Returns '' for a user without a passwd entry, as in some containers. */
function userName(): string {
  try {
    return process.env['SUDO_USER'] ?? userInfo().username
  } catch {
    return ''
  }
}
