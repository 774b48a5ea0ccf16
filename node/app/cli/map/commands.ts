/** `swarm map` and its subcommands. */
import { Argument, type Command } from 'commander'
import { below } from '../../command/command.ts'
import { addMapFlags } from './flags.ts'

const MAP = new Argument('<map>', 'name of a map')

export function addMapCommands(program: Command): void {
  const manage = () => import('./manage.ts')
  const follow = () => import('./map.ts')
  const about = 'run a program over many files, lines or numbers in parallel'
  const map = addMapFlags(below(program)('map', about))
    .runs(follow, 'map')
    .usage('[flags] INPUT… -- PROGRAM [ARGS…]\n       swarm map COMMAND')
    .argument(
      '[input...]',
      "files, glob patterns, ranges like 1..1000, or words; each replaces {} in the program's arguments"
    )
    .passThroughOptions()
    .addHelpText(
      'after',
      "\nExamples:\n  swarm map 'audio/*.mp3' -- python transcribe.py {}\n  swarm map lines.jsonl --chunk 500 -- python embed.py\n  swarm map 1..1000 -- ./simulate --seed {}"
    )
  const add = below(map)
  add('list', 'list maps, newest first').runs(manage, 'listMaps').alias('ls')
  add('show', 'show the progress of a map').runs(manage, 'showMap').addArgument(MAP)
  add('watch', 'follow a map until it finishes').runs(follow, 'watch').addArgument(MAP)
  add('stop', 'stop a map; completed pieces are kept').runs(manage, 'stopMap').addArgument(MAP)
  add('resume', 'resume a map that has stopped')
    .runs(follow, 'resume')
    .addArgument(MAP)
    .option('-d, --detach', 'do not wait for the results')
  add('remove', 'remove a map from the list; its results are kept')
    .runs(manage, 'removeMap')
    .alias('rm')
    .addArgument(MAP)
}
