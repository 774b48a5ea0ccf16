/** Completion for zsh, with a description for each suggestion. */
import { singleQuoted } from '../../../machine/privileged/host/shell-quote.ts'
import { type CompletionSpec, sharedFunctions } from './places.ts'

/**
 * Returns the script, which works both from a directory in `$fpath` and with `source`. In the script, `place` is the
 * subcommand path typed so far, and `jobs=place` marks a `JOB:PATH` argument.
 */
export function zshScript(specs: readonly CompletionSpec[]): string {
  return `#compdef swarm
${sharedFunctions(specs, wordListAssignments)}

_swarm() {
  local -a commands flags found
  local values jobs word line i place=swarm before=''
  _swarm_place "$place"
  for ((i = 2; i < CURRENT; i++)); do
    word="\${words[i]}"
    # The program to run follows, and its arguments are files.
    if [[ $word == -- ]]; then
      _files
      return
    fi
    if [[ " $values " != *" $before "* ]] && _swarm_place "$place $word"; then
      place="$place $word"
    fi
    before="$word"
  done
  if [[ $before == --job ]]; then
    jobs=all
  elif [[ -n $before && " $values " == *" $before "* ]]; then
    found=($(_swarm_words "$before"))
    if (( \${#found} > 0 )); then compadd -a found; else _files; fi
    return
  fi
  if [[ $PREFIX == -* ]]; then
    _describe -o 'flag' flags
  elif [[ $jobs == place ]]; then
    found=(\${(f)"$("\${words[1]}" completion jobs 2>/dev/null | cut -f1)"})
    compadd -S : -a found
    _files
  elif [[ -n $jobs ]]; then
    while IFS= read -r line; do
      found+=("\${line/$'\\t'/:}")
    done < <("\${words[1]}" completion jobs --state "$jobs" 2>/dev/null)
    _describe 'job' found
  elif (( \${#commands} > 0 )); then
    _describe 'command' commands
  else
    _files
  fi
}

if [[ "\${funcstack[1]}" == _swarm ]]; then
  _swarm "$@"
else
  compdef _swarm swarm
fi
`
}

function wordListAssignments({ commands, flags }: CompletionSpec): string {
  const withDescription = (name: string, summary: string): string => singleQuoted(`${name}:${summary}`)
  const flagEntries = flags.flatMap(({ names, summary }) => names.map((name) => withDescription(name, summary)))
  return `commands=(${commands.map(({ name, summary }) => withDescription(name, summary)).join(' ')}) flags=(${flagEntries.join(' ')})`
}
