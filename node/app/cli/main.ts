/** The main file of `swarm`. It chooses the code that runs a command: a node's own copy, a bundle, or the sources. */
import '../../core/no-inspector.ts'
import { enableCompileCache } from 'node:module'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { findCliBundle } from '../../core/code/cli-bundle.ts'
import { mendUserFolders } from '../../core/disk/user-folders.ts'

mendUserFolders()
enableCompileCache()
// A small buffer keeps the whole pool alive from which it was cut, 64 KiB by default.
Buffer.poolSize = 8192

/** Flags with which a command ends soon, so that it needs no copy. */
const NO_NODE = new Set(['-d', '--detach', '--dry-run', '-h', '--help'])
/** Common flags that take a value, and may stand before the name of a command. */
const WITH_VALUE = new Set(['--data-dir', '--api-socket', '--on'])
/** These run for hours and have the most modules, so the bundle leaves them out. */
const UNBUNDLED = new Set(['start', 'mcp'])

const argv = process.argv.slice(2)
const command = argv.find((word, at) => !word.startsWith('-') && !WITH_VALUE.has(argv[at - 1] ?? ''))
/** Whether Swarm's files may change while this process runs: under a node, and under the command that brings new ones. */
const needsCopy = (command === 'start' || command === 'update') && !argv.some((word) => NO_NODE.has(word))
// Jobs run as other users, who have to read what a provider writes for them. systemd gives a service the same umask.
if (needsCopy && process.getuid?.() === 0) process.umask(0o022)
// With changed flags, V8 rejects the code cache of Node's own modules, which would slow down every other command.
if (command === 'start') await import('../daemon/v8-settings.ts')
const { runCommand } = await importEntry()
await runCommand(argv, command === 'start')

async function importEntry(): Promise<typeof import('./entry.ts')> {
  if (needsCopy) {
    const { importFromCopy, refreshCliBundle } = await import('./own-copy.ts')
    const bundling = command === 'start' ? refreshCliBundle() : undefined
    const entry = await importFromCopy()
    await bundling
    return entry
  }
  const bundled = UNBUNDLED.has(command ?? '') ? undefined : findCliBundle(join(import.meta.dirname, '../../..'))
  if (bundled === undefined) return await import('./entry.ts')
  return (await import(pathToFileURL(bundled).href)) as typeof import('./entry.ts')
}
