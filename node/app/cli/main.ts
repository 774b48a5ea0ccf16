/**
 * The entry point of `swarm`. It chooses which code runs the command: a private copy of the installation (which an
 * update cannot change), a prebuilt bundle, or the sources.
 */
import '../../core/no-inspector.ts'
import { statSync } from 'node:fs'
import { enableCompileCache } from 'node:module'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { findCliBundle } from '../../core/code/cli-bundle.ts'
import { mendUserFolders } from '../../core/disk/user-folders.ts'

if (process.platform === 'win32') {
  console.error((await import('../setup/progress.mjs')).USE_WSL)
  process.exit((await import('../command/exit-codes.ts')).ExitCode.internal)
}
mendUserFolders()
enableCompileCache()
// A small buffer retains the entire pool that it was sliced from, which is 64 KiB by default.
Buffer.poolSize = 8192

/** With these flags the command exits quickly, so it needs no private copy. */
const SHORT_LIVED_FLAGS = new Set(['-d', '--detach', '--dry-run', '-h', '--help'])
/** Global flags that take a value, and may precede the command name. */
const FLAGS_WITH_VALUE = new Set(['--data-dir', '--api-socket', '--on'])
/** These commands run for hours and load the most modules, so they are not in the bundle. */
const UNBUNDLED_COMMANDS = new Set(['start', 'mcp', 'remote-deputy'])

const argv = process.argv.slice(2)
const command = argv.find((word, at) => !word.startsWith('-') && !FLAGS_WITH_VALUE.has(argv[at - 1] ?? ''))
const isNode = command === 'start' || command === 'remote-deputy'
/**
 * Whether Swarm's files may be replaced while this process runs, which is true of a running node and of `swarm update`.
 */
const needsCopy = (isNode || command === 'update') && !argv.some((word) => SHORT_LIVED_FLAGS.has(word))
// Jobs run as other users, who must be able to read the files that a provider writes for them. systemd gives services
// the same umask.
if (needsCopy && process.getuid?.() === 0) process.umask(0o022)
// Only for a node: changing V8's flags invalidates the code cache of Node's built-in modules, which would slow down
// every other command.
if (isNode && needsCopy) await import('../daemon/v8-settings.ts')
const codeFolder = join(import.meta.dirname, '../../..')
// In a user's clone, results and caches go to that user. A node leaves this to the other commands.
if (command !== 'start' && process.getuid?.() === 0 && statSync(codeFolder).uid !== 0) {
  const { returnToOwner } = await import('../../core/sudo.mjs')
  process.on('exit', () => returnToOwner(codeFolder))
}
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
  const bundled = UNBUNDLED_COMMANDS.has(command ?? '') ? undefined : findCliBundle(codeFolder)
  if (bundled === undefined) return await import('./entry.ts')
  return (await import(pathToFileURL(bundled).href)) as typeof import('./entry.ts')
}
