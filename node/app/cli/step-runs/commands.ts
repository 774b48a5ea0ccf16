/** `swarm pipeline` and its subcommands. */
import { Argument, type Command } from 'commander'
import { below } from '../../command/command.ts'
import { formerly } from '../../command/help.ts'

const PIPELINE = new Argument('<pipeline>', 'name of a pipeline')

export function addStepsCommands(program: Command): void {
  const manage = () => import('./manage.ts')
  const add = below(
    formerly('steps', below(program)('pipeline', 'manage pipelines started with `swarm run steps.yaml`'))
  )
  add('list', 'list pipelines, newest first').runs(manage, 'listSteps').alias('ls')
  add('show', 'show the progress of a pipeline').runs(manage, 'showSteps').addArgument(PIPELINE)
  add('watch', 'follow a pipeline until it finishes')
    .runs(() => import('./run.ts'), 'watch')
    .addArgument(PIPELINE)
  add('stop', 'stop a pipeline; completed steps are kept').runs(manage, 'stopSteps').addArgument(PIPELINE)
  add('remove', 'remove a pipeline from the list; its results are kept')
    .runs(manage, 'removeSteps')
    .alias('rm')
    .addArgument(PIPELINE)
}
