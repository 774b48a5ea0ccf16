/** The main file of `swarm`. `v8-settings.ts` and `memory.ts` in `daemon/` keep an idle node small. */
import '../../core/no-inspector.ts'
import { enableCompileCache } from 'node:module'
import { mendUserFolders } from '../../core/disk/user-folders.ts'
import '../daemon/v8-settings.ts'

mendUserFolders()
enableCompileCache()
// A small buffer keeps the whole pool alive from which it was cut, 64 KiB by default.
Buffer.poolSize = 8192

/** Flags with which a command ends soon, so that it needs no copy. */
const NO_NODE = new Set(['-d', '--detach', '--dry-run', '-h', '--help'])
/** Common flags that take a value, and may stand before the name of a command. */
const WITH_VALUE = new Set(['--data-dir', '--api-socket', '--on'])

const argv = process.argv.slice(2)
const command = argv.find((word, at) => !word.startsWith('-') && !WITH_VALUE.has(argv[at - 1] ?? ''))
/** Whether Swarm's files may change while this process runs: under a node, and under the command that brings new ones. */
const needsCopy = (command === 'start' || command === 'update') && !argv.some((word) => NO_NODE.has(word))
// Jobs run as other users, who have to read what a provider writes for them. systemd gives a service the same umask.
if (needsCopy && process.getuid?.() === 0) process.umask(0o022)
// Beside a confined node, root's commands start twice. `run` spares the first start its modules, unless it needs the parser,
// which also repeats this call and reports its errors.
if (command === 'run' && process.getuid?.() === 0 && !argv.some((word) => /^(?:--data-dir|--help$|-h$)/.test(word)))
  await (await import('../command/no-links.ts')).stopFollowingLinks('swarm run', [], {}).catch(() => {})
const { runCommand } = needsCopy ? await (await import('./own-copy.ts')).importFromCopy() : await import('./entry.ts')
await runCommand(argv, command === 'start')
