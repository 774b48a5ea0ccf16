/** `swarm tune` and its subcommands. */
import { Argument, type Command, Option } from 'commander'
import { JOB_FIELDS, MACHINE_FIELDS } from '../../../jobs/fields/table.ts'
import { subcommandAdder } from '../../command/command.ts'
import { addFlags, noDeputyOption, withPrivacyQuestion } from '../../submit/job/flags.ts'
import { fieldsFor, unsetOption } from '../../submit/job/unset.ts'

const SHELL_FIELDS = ['requirements', 'repository', 'gitHistory', 'include', 'shellEnv'] as const
const STUDY = new Argument('<study>', 'name of a study')
const DETACH = new Option('-d, --detach', 'do not wait; the study keeps running in the background')

export function addTuneCommands(program: Command): void {
  const loadTune = () => import('./tune.ts')
  const loadManage = () => import('./manage.ts')
  const description = 'tune hyperparameters, running each trial as a job'
  const tune = subcommandAdder(program)('tune', description)
    .runs(loadTune, 'tune')
    .usage('[flags] STUDY.yaml | COMMAND')
    .argument(
      '[study.yaml]',
      'study file with the program, search space and searcher; reusing the name of an earlier study resumes it'
    )
    .addOption(DETACH)
    .addOption(noDeputyOption())
    .option('--max-trials <N>', 'number of trials (overrides the file); a higher number extends an earlier study')
  addFlags(withPrivacyQuestion(tune), {
    maxPrice: { kind: MACHINE_FIELDS.maxPrice.kind, meaning: 'maximum price per GPU hour (overrides the file)' },
    only: {
      kind: JOB_FIELDS.only.kind,
      meaning:
        "providers that may see the trials: mine, friends, friends' names, attested, or anyone (overrides the file)"
    },
    strict: { kind: JOB_FIELDS.strict.kind, meaning: JOB_FIELDS.strict.meaning },
    acceptLoss: { kind: JOB_FIELDS.acceptLoss.kind, meaning: 'succeed even if trials have failed or lack files' },
    inPlace: { kind: JOB_FIELDS.inPlace.kind, meaning: JOB_FIELDS.inPlace.meaning },
    forget: { kind: JOB_FIELDS.forget.kind, meaning: JOB_FIELDS.forget.meaning },
    ...Object.fromEntries(
      SHELL_FIELDS.map((name) => [name, { kind: JOB_FIELDS[name].kind, meaning: JOB_FIELDS[name].meaning }])
    )
  })
    .option('--parallel <N>', 'maximum concurrent trials (default: as many as the providers can run)')
    .option('-o, --output <DIR>', 'directory for the trial table, plot and results (default: swarm-results/NAME-TIME)')
    .addOption(unsetOption([...fieldsFor('study'), 'parallel', 'output'], 'the study file'))
    .addHelpText(
      'after',
      '\nRay Tune can also run as one multi-node job:\n  swarm run --nodes 3 --requirements requirements.txt -- python tune.py'
    )
  const add = subcommandAdder(tune)
  add('list', 'list studies, newest first').runs(loadManage, 'listStudies').alias('ls')
  add('show', 'show the state of a study and all its trials').runs(loadManage, 'showStudy').addArgument(STUDY)
  add('resume', 'resume a stopped study').runs(loadTune, 'resume').addArgument(STUDY).addOption(DETACH)
  add('watch', 'follow a study until it finishes').runs(loadTune, 'watch').addArgument(STUDY).addOption(DETACH)
  add('stop', 'stop a study and its trials').runs(loadManage, 'stopStudy').addArgument(STUDY)
  add('remove', 'remove a study from the list; its files are kept').runs(loadManage, 'removeStudy').addArgument(STUDY)
  add('schema', 'print the JSON Schema of study files').runs(loadManage, 'showSchema')
}
