/** Completion for fish, with a description for each suggestion. */
import { type CompletionSpec, FLAG_CHOICES } from './places.ts'

/**
 * Returns the script. If nothing matches, fish falls back to file names. In the script, `place` is the subcommand path
 * typed so far.
 */
export function fishScript(specs: readonly CompletionSpec[]): string {
  const commandPaths = specs.flatMap(({ paths }) => paths)
  return `# fish completion for swarm
function __swarm_place
    set -l place swarm
    for word in (commandline -opc)[2..-1]
        test "$word" = -- && return 1
        contains -- "$place $word" ${commandPaths.map(fishQuoted).join(' ')} && set place "$place $word"
    end
    echo $place
end

function __swarm_at
    contains -- (__swarm_place) $argv
end

function __swarm_jobs
    set -l words (commandline -opc)
    $words[1] completion jobs --state $argv[1] 2>/dev/null
end

${specs.flatMap(completeLines).join('\n')}
`
}

/** Returns the `complete` lines for one command. `jobs === 'place'` marks a `JOB:PATH` argument. */
function completeLines({ paths, commands, flags, jobs }: CompletionSpec): string[] {
  const prefix = `complete -c swarm -n ${fishQuoted(`__swarm_at ${paths.map((path) => `"${path}"`).join(' ')}`)}`
  return [
    ...commands.map(({ name, summary }) => `${prefix} -f -a ${fishQuoted(name)} -d ${fishQuoted(summary)}`),
    ...(jobs === 'place' ? [`${prefix} -a '(__swarm_jobs all | string replace \\t :\\t)'`] : []),
    ...(jobs === 'all' || jobs === 'active' ? [`${prefix} -f -a '(__swarm_jobs ${jobs})'`] : []),
    ...flags.map(({ names, summary, value }) => {
      const flagOptions = names.map((name) => (name.startsWith('--') ? `-l ${name.slice(2)}` : `-s ${name.slice(1)}`))
      const [, words] = FLAG_CHOICES.find(([flag]) => names.includes(flag)) ?? []
      const candidates = value === 'job' ? '(__swarm_jobs all)' : words
      const valueOptions = value === '' ? '' : candidates === undefined ? ' -r' : ` -x -a '${candidates}'`
      return `${prefix} ${flagOptions.join(' ')}${valueOptions} -d ${fishQuoted(summary)}`
    })
  ]
}

function fishQuoted(text: string): string {
  return `'${text.replaceAll('\\', '\\\\').replaceAll("'", "\\'")}'`
}
