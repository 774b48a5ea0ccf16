/** `swarm map` and its subcommands. */
import { Argument, type Command } from 'commander'
import { subcommandAdder } from '../../command/command.ts'
import { addMapFlags } from './flags.ts'

const MAP_ARGUMENT = new Argument('<map>', 'name of a map')

export function addMapCommands(program: Command): void {
  const loadManage = () => import('./manage.ts')
  const loadMap = () => import('./map.ts')
  const description = 'run a program over many files, lines or numbers in parallel'
  const map = addMapFlags(subcommandAdder(program)('map', description))
    .runs(loadMap, 'map')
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
  const add = subcommandAdder(map)
  add('list', 'list maps, newest first').runs(loadManage, 'listMaps').alias('ls')
  add('show', 'show the progress of a map').runs(loadManage, 'showMap').addArgument(MAP_ARGUMENT)
  add('watch', 'follow a map until it finishes').runs(loadMap, 'watch').addArgument(MAP_ARGUMENT)
  add('stop', 'stop a map; completed pieces are kept').runs(loadManage, 'stopMap').addArgument(MAP_ARGUMENT)
  add('resume', 'resume a map that has stopped')
    .runs(loadMap, 'resume')
    .addArgument(MAP_ARGUMENT)
    .option('-d, --detach', 'do not wait for the results')
  add('remove', 'remove a map from the list; its results are kept')
    .runs(loadManage, 'removeMap')
    .alias('rm')
    .addArgument(MAP_ARGUMENT)
}
