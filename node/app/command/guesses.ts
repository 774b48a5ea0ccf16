/** What people type from habit with other tools, and which command they mean. */
import { shellWord } from '../format/text.ts'
import { UsageError } from './errors.ts'

/** Commands with the words that also run them. Help and completion show only the command. */
export const SYNONYMS: Readonly<Record<string, readonly string[]>> = {
  ps: ['list', 'ls', 'jobs list', 'jobs ls', 'jobs', 'queue'],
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

/** Common flags that take a value, and may stand before or between the words of a command. */
const WITH_VALUE: ReadonlySet<string> = new Set(['--data-dir', '--api-socket', '--on'])

/** Replaces a synonym at the start of the arguments with its command. */
export function withoutSynonym(argv: readonly string[]): string[] {
  const end = argv.includes('--') ? argv.indexOf('--') : argv.length
  const places = [...argv.keys()].filter(
    (at) => at < end && !argv[at]?.startsWith('-') && !WITH_VALUE.has(argv[at - 1] ?? '')
  )
  if (argv[places[0] ?? 0] === 'help') {
    // Commander's `help` takes no flags.
    if (places.length === 1 && argv.includes('--all')) return ['--help', '--all']
    places.shift()
  }
  for (const taken of [places.slice(0, 2), places.slice(0, 1)]) {
    const typed = taken.map((at) => argv[at]).join(' ')
    const command = Object.keys(SYNONYMS).find((name) => SYNONYMS[name]?.includes(typed))
    if (command === undefined) continue
    return argv.flatMap((word, at) => (at === taken[0] ? command.split(' ') : taken.includes(at) ? [] : word))
  }
  return [...argv]
}

/** The error for a command about the node that was given a job. It only points, since the two do such different things. */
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
