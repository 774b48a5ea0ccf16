/** `swarm tune` and its subcommands. */
import { Argument, type Command, Option } from 'commander'
import { reworded } from '../../../jobs/fields/parts.ts'
import { below } from '../command/command.ts'
import { addFlags } from '../run/submission/flags.ts'

const STUDY = new Argument('<study>', 'name of a study')
const DETACH = new Option('-d, --detach', 'do not wait; the study continues in the node')

export function addTuneCommands(program: Command): void {
  const follow = () => import('./tune.ts')
  const manage = () => import('./manage.ts')
  const about = 'search for the best parameters of a program, with many trials as jobs on single providers'
  const tune = below(program)('tune', about)
    .runs(follow, 'tune')
    .usage('[flags] STUDY.yaml | COMMAND')
    .argument(
      '[study.yaml]',
      'file with the program, the parameters and the search; a file with the name of an earlier study continues it'
    )
    .addOption(DETACH)
    .option(
      '--max-trials <N>',
      'number of trials, instead of that in the file; a higher number continues an earlier study'
    )
  addFlags(tune, reworded({ maxPrice: 'highest price of a GPU hour, instead of that in the file' }))
    .option('--parallel <N>', 'most trials at one time (default: as many as the providers can run)')
    .option(
      '-o, --output <DIR>',
      'folder for the table, the picture and the results (default: swarm-results/NAME-TIME)'
    )
    .addHelpText(
      'after',
      '\nRay Tune can run as a single job on several providers: swarm run --nodes 3 --requirements needs.txt -- python tune.py'
    )
  const add = below(tune)
  add('list', 'list all studies, the latest first').runs(manage, 'listStudies').alias('ls')
  add('show', 'show the state of a study and all its trials').runs(manage, 'showStudy').addArgument(STUDY)
  add('resume', 'continue a study that has stopped').runs(follow, 'resume').addArgument(STUDY).addOption(DETACH)
  add('watch', 'follow a running study to its end').runs(follow, 'watch').addArgument(STUDY).addOption(DETACH)
  add('stop', 'stop a study and its trials').runs(manage, 'stopStudy').addArgument(STUDY)
  add('remove', 'forget a study; its files stay').runs(manage, 'removeStudy').addArgument(STUDY)
  add('schema', 'print the JSON Schema of study files').runs(manage, 'showSchema')
}
