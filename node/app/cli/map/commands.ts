/** `swarm map` and its subcommands. */
import { Argument, type Command } from 'commander'
import { below } from '../command/command.ts'
import { addMapFlags } from './flags.ts'

const MAP = new Argument('<map>', 'name of a map')

export function addMapCommands(program: Command): void {
  const manage = () => import('./manage.ts')
  const follow = () => import('./map.ts')
  const about = 'run a program for each of many pieces: files, lines or numbers, on as many providers as there are'
  const map = addMapFlags(below(program)('map', about))
    .runs(follow, 'map')
    .usage('[flags] INPUT… -- PROGRAM [ARGS…]\n       swarm map COMMAND')
    .argument(
      '[input...]',
      'files, patterns of files, numbers like 1..1000, or words; {} stands for each in the program'
    )
    .passThroughOptions()
    .addHelpText(
      'after',
      "\nExamples:\n  swarm map 'audio/*.mp3' -- python transcribe.py {}\n  swarm map lines.jsonl --chunk 500 -- python embed.py\n  swarm map 1..1000 -- ./simulate --seed {}"
    )
  const add = below(map)
  add('list', 'list all maps, the latest first').runs(manage, 'listMaps').alias('ls')
  add('show', 'show how far a map is').runs(manage, 'showMap').addArgument(MAP)
  add('watch', 'follow a map to its end').runs(follow, 'watch').addArgument(MAP)
  add('stop', 'stop a map; what is done stays').runs(manage, 'stopMap').addArgument(MAP)
  add('resume', 'go on with a map that has ended')
    .runs(follow, 'resume')
    .addArgument(MAP)
    .option('-d, --detach', 'do not wait for the results')
  add('remove', 'forget a map; its results stay').runs(manage, 'removeMap').alias('rm').addArgument(MAP)
}
