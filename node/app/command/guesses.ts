/** Handles commands that users type out of habit from other tools. */
import { shellWord } from '../format/text.ts'
import { UsageError } from './errors.ts'

/** Maps each command to its synonyms. Help and completion show only the command. */
export const SYNONYMS: Readonly<Record<string, readonly string[]>> = {
  ps: ['list', 'ls', 'jobs list', 'jobs ls', 'jobs'],
  cancel: ['kill', 'jobs cancel'],
  logs: ['jobs logs'],
  'job stop': ['job cancel', 'job kill'],
  'job show': ['show', 'job status', 'jobs show'],
  'job result': ['result', 'results', 'job results'],
  friends: ['friend list', 'friend ls', 'friends list'],
  'friend remove': ['friends remove'],
  invite: ['friend add', 'friend invite'],
  machines: ['machines list', 'machine list', 'machine', 'nodes'],
  'map show': ['map status'],
  'provider pause': ['pause'],
  'provider resume': ['resume'],
  providers: ['provider list', 'provider ls', 'providers list']
}

/** Common flags that take a value, and may appear before or between subcommand names. */
const FLAGS_WITH_VALUE: ReadonlySet<string> = new Set(['--data-dir', '--api-socket', '--on'])

/** Replaces a synonym at the start of the arguments with its command. */
export function expandSynonym(argv: readonly string[]): string[] {
  const end = argv.includes('--') ? argv.indexOf('--') : argv.length
  const positionalIndexes = [...argv.keys()].filter(
    (index) => index < end && !argv[index]?.startsWith('-') && !FLAGS_WITH_VALUE.has(argv[index - 1] ?? '')
  )
  if (argv[positionalIndexes[0] ?? 0] === 'help') {
    // Commander's `help` takes no flags.
    if (positionalIndexes.length === 1 && argv.includes('--all')) return ['--help', '--all']
    positionalIndexes.shift()
  }
  for (const indexes of [positionalIndexes.slice(0, 2), positionalIndexes.slice(0, 1)]) {
    const phrase = indexes.map((index) => argv[index]).join(' ')
    const command = Object.keys(SYNONYMS).find((name) => SYNONYMS[name]?.includes(phrase))
    if (command === undefined) continue
    return argv.flatMap((word, index) =>
      index === indexes[0] ? command.split(' ') : indexes.includes(index) ? [] : word
    )
  }
  return [...argv]
}

/**
 * The error for `swarm stop JOB` or `swarm status JOB`, which act on the node. It only suggests the job command instead
 * of running it, because their effects differ so much.
 */
export function wrongCommandError(path: string, args: readonly string[]): UsageError | undefined {
  const names = args.map((word) => shellWord(word)).join(' ')
  if (path === 'swarm stop')
    return new UsageError(
      '`swarm stop` stops the node on this machine, and takes no job',
      `to stop a job: swarm cancel ${names}   (a service: swarm serve stop NAME)`
    )
  if (path === 'swarm status')
    return new UsageError(
      '`swarm status` shows the node on this machine, and takes no job',
      `to show a job: swarm job show ${names}`
    )
  return undefined
}
