/** `swarm steps` and its subcommands. */
import { Argument, type Command } from 'commander'
import { below } from '../command/command.ts'

const STEPS = new Argument('<steps>', 'name of the steps of a file')

export function addStepsCommands(program: Command): void {
  const manage = () => import('./manage.ts')
  const add = below(below(program)('steps', 'look after the steps that `swarm run steps.yaml` has started'))
  add('list', 'list all steps, the latest first').runs(manage, 'listSteps').alias('ls')
  add('show', 'show how far steps are').runs(manage, 'showSteps').addArgument(STEPS)
  add('watch', 'follow steps to their end')
    .runs(() => import('./run.ts'), 'watch')
    .addArgument(STEPS)
  add('stop', 'stop steps; what is done stays').runs(manage, 'stopSteps').addArgument(STEPS)
  add('remove', 'forget steps; their results stay').runs(manage, 'removeSteps').alias('rm').addArgument(STEPS)
}
