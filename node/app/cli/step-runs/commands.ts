/** `swarm pipeline` and its subcommands. */
import { Argument, type Command } from 'commander'
import { subcommandAdder } from '../../command/command.ts'

const PIPELINE = new Argument('<pipeline>', 'name of a pipeline')

export function addPipelineCommands(program: Command): void {
  const loadManage = () => import('./manage.ts')
  const add = subcommandAdder(
    subcommandAdder(program)('pipeline', 'manage pipelines started with `swarm run steps.yaml`')
  )
  add('list', 'list pipelines, newest first').runs(loadManage, 'listSteps').alias('ls')
  add('show', 'show the progress of a pipeline').runs(loadManage, 'showSteps').addArgument(PIPELINE)
  add('watch', 'follow a pipeline until it finishes')
    .runs(() => import('./run.ts'), 'watch')
    .addArgument(PIPELINE)
  add('stop', 'stop a pipeline; completed steps are kept').runs(loadManage, 'stopSteps').addArgument(PIPELINE)
  add('remove', 'remove a pipeline from the list; its results are kept')
    .runs(loadManage, 'removeSteps')
    .alias('rm')
    .addArgument(PIPELINE)
}
