/** Completion for bash 3.2 (the version that macOS ships) and newer. */
import { singleQuoted } from '../../../machine/privileged/host/shell-quote.ts'
import { type CompletionSpec, sharedFunctions } from './places.ts'

/**
 * Returns the script that defines `_swarm`. If nothing matches, bash falls back to file names. In the script, `place`
 * is the subcommand path typed so far, and `jobs=place` marks a `JOB:PATH` argument.
 */
export function bashScript(specs: readonly CompletionSpec[]): string {
  return `# bash completion for swarm
${sharedFunctions(specs, wordListAssignments)}

_swarm() {
  local commands flags values jobs word i place=swarm before=''
  local cur="\${COMP_WORDS[COMP_CWORD]}"
  COMPREPLY=()
  _swarm_place "$place"
  for ((i = 1; i < COMP_CWORD; i++)); do
    word="\${COMP_WORDS[i]}"
    # The program to run follows, and its arguments are files.
    [[ $word == -- ]] && return
    if [[ " $values " != *" $before "* ]] && _swarm_place "$place $word"; then
      place="$place $word"
    fi
    before="$word"
  done
  if [[ $before == --job ]]; then
    jobs=all
  elif [[ -n $before && " $values " == *" $before "* ]]; then
    COMPREPLY=($(compgen -W "$(_swarm_words "$before")" -- "$cur"))
    return
  fi
  if [[ $cur == -* ]]; then
    COMPREPLY=($(compgen -W "$flags" -- "$cur"))
  elif [[ $jobs == place ]]; then
    # Bash completes the files here, with their blanks and colons.
    [[ -n $cur && -n "$(compgen -f -- "$cur")" ]] && return
    COMPREPLY=($(compgen -S : -W "$("\${COMP_WORDS[0]}" completion jobs 2>/dev/null | cut -f1)" -- "$cur"))
    # The path follows at once. Bash 3.2 has no compopt, and adds a space.
    compopt -o nospace 2>/dev/null
  elif [[ -n $jobs ]]; then
    COMPREPLY=($(compgen -W "$("\${COMP_WORDS[0]}" completion jobs --state "$jobs" 2>/dev/null | cut -f1)" -- "$cur"))
  else
    COMPREPLY=($(compgen -W "$commands" -- "$cur"))
  fi
}
complete -o default -F _swarm swarm
`
}

function wordListAssignments({ commands, flags }: CompletionSpec): string {
  const names = flags.flatMap((flag) => flag.names)
  return `commands=${singleQuoted(commands.map(({ name }) => name).join(' '))} flags=${singleQuoted(names.join(' '))}`
}
