/** What can be typed at each place of the command line, taken from the commands themselves. */
import type { Command, Option } from 'commander'
import { ALL_FIELDS } from '../../../jobs/fields/parts.ts'
import { flagLabel } from '../../submit/job/needs.ts'

/** A word that can be typed, and what it means. */
export interface Word {
  name: string
  summary: string
}

/** A flag of a command. `value` is empty for a flag without one. */
export interface Flag {
  names: string[]
  summary: string
  value: '' | 'any' | 'job'
}

/** One command, such as `swarm job stop`. */
export interface Place {
  /** The words up to here, in all spellings: `swarm job list` and `swarm job ls`. */
  paths: string[]
  commands: Word[]
  flags: Flag[]
  /** Whether its arguments are jobs, and which. `place`: they are files here, or places in a job, like `JOB:PATH`. */
  jobs: '' | 'all' | 'active' | 'place'
}

/** Flags of which only a few words are accepted, with these. They mean the same everywhere. */
export const WORDS: ReadonlyArray<readonly [flag: string, words: string]> = ALL_FIELDS.flatMap(([name, { kind }]) =>
  kind.written.type === 'words' ? [[flagLabel(name), kind.written.words.join(' ')]] : []
)

/** Commands that do nothing with a job that has ended. */
const FOR_ACTIVE_JOBS: ReadonlySet<string> = new Set([
  'stop',
  'cancel',
  'exec',
  'ssh',
  'dashboard',
  'forward',
  'notebook'
])

/** All places below a command, itself first. */
export function placesOf(command: Command, paths: readonly string[] = [command.name()]): Place[] {
  const takesJobs = command.registeredArguments.some((argument) => argument.name() === 'job')
  const takesPlaces = command.registeredArguments.some(({ description }) => description.includes('JOB:PATH'))
  const place: Place = {
    paths: [...paths],
    commands: command.commands.map((below) => ({ name: below.name(), summary: below.summary() })),
    flags: [
      ...command.options.filter(({ hidden }) => !hidden),
      command.createOption('-h, --help', 'show this help')
    ].map(flagOf),
    jobs: takesPlaces ? 'place' : !takesJobs ? '' : FOR_ACTIVE_JOBS.has(command.name()) ? 'active' : 'all'
  }
  const below = command.commands.flatMap((each) =>
    placesOf(
      each,
      paths.flatMap((path) => [each.name(), ...each.aliases()].map((name) => `${path} ${name}`))
    )
  )
  return [place, ...below]
}

function flagOf({ flags, description, short, long, required, optional }: Option): Flag {
  const names = [long, short].filter((name) => name !== undefined)
  const value = !required && !optional ? '' : flags.includes('<JOB>') ? 'job' : 'any'
  return { names, summary: description, value }
}

/** Words in single quotes, for bash and zsh. */
export function quoted(text: string): string {
  return `'${text.replaceAll("'", "'\\''")}'`
}

/**
 * Functions that bash and zsh have in common: what can be typed at a place, and after a flag.
 * @param listsOf sets the variables `commands` and `flags`, which only zsh describes
 */
export function sharedFunctions(places: readonly Place[], listsOf: (place: Place) => string): string {
  const branch = (place: Place): string => {
    const values = place.flags.filter(({ value }) => value !== '').flatMap(({ names }) => names)
    const rest = `values=${quoted(values.join(' '))} jobs=${quoted(place.jobs)}`
    return `    ${place.paths.map(quoted).join(' | ')}) ${listsOf(place)} ${rest} ;;`
  }
  return `_swarm_place() {
  case "$1" in
${places.map(branch).join('\n')}
    *) return 1 ;;
  esac
}

_swarm_words() {
  case "$1" in
${WORDS.map(([flag, words]) => `    ${flag}) echo ${words} ;;`).join('\n')}
  esac
}`
}
