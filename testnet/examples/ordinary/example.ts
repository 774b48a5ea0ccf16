import { join } from 'node:path'
import { commandWords } from '../../../node/app/submit/command-words.ts'
import type { Example, Step, StepResult } from '../runner/definition.ts'
import { buildDetectedEnvironment } from '../runner/environment.ts'
import { ONE_PROVIDER, type Script, TWO_PROVIDERS } from './scripts.ts'

const RUN_ARGS = ['run', '--working-dir', 'scripts', '--memory', '2GB']

/** Must match `long_trainer.py`. */
const STEPS = 120
const CHECKPOINT_EVERY = 20

/** The suffix for the name of a step that runs on two providers. */
const TWO_PROVIDERS_SUFFIX = '-on-two'

/**
 * A step that runs a script from the scripts directory, and checks that its files (`comesBack`) are downloaded and its
 * expected text (`says`) is printed.
 */
function step(name: string, flags: readonly string[], { command, comesBack, says }: Script): Step {
  return {
    name,
    args: [...RUN_ARGS, ...flags, '--', ...commandWords(command, name)],
    check: ({ find, stdout }, expect) => {
      for (const file of comesBack) expect(`${file} came back`, find(file).length > 0, find('**').join(', '))
      if (says !== undefined) expect(`it prints ${says}`, stdout.includes(says))
    }
  }
}

/**
 * Kills the provider of a training run that saves a checkpoint every 20 steps. This loses the training steps since the
 * last checkpoint, and those that ran while that checkpoint was being transferred.
 */
const LOST_PROVIDER: Step = {
  name: 'lost-provider',
  args: [...RUN_ARGS, '--min-nodes', '1', '--', 'python', 'long_trainer.py'],
  faults: [{ when: { line: /step 75$/ }, do: 'kill', node: 'lead' }],
  check: ({ stdout, find }, expect) => {
    const steps = [...stdout.matchAll(/step (\d+)$/gm)].map(([, step]) => Number(step))
    const resumeIndex = steps.findIndex((step, at) => step <= (steps[at - 1] ?? 0))
    const [lastBeforeKill = 0, firstAfterResume = 0] = steps.slice(resumeIndex - 1)
    expect(
      `it resumes at step ${firstAfterResume} on the other provider, and ${lastBeforeKill - firstAfterResume + 1} steps are lost`,
      resumeIndex > 0 && firstAfterResume > 1
    )
    expect('no more than two checkpoints are lost', lastBeforeKill - firstAfterResume < 2 * CHECKPOINT_EVERY)
    expect(
      'it ends with the last step',
      steps.at(-1) === STEPS && find(`long-out/checkpoint-${STEPS}/model.safetensors`).length > 0
    )
  }
}

/** A table of results per script, with the reasons of those that failed. */
function summary(results: readonly StepResult[]): string[] {
  const formatResult = (result: StepResult | undefined): string =>
    result === undefined ? '-' : result.reason === '' ? `${(result.ms / 1000).toFixed(1)} s` : 'fails'
  const find = (name: string): StepResult | undefined => results.find((each) => each.name === name)
  const row = (...cells: string[]): string => cells.map((cell, at) => cell.padEnd(at === 0 ? 22 : 14)).join('')
  const failed = results.filter(({ reason }) => reason !== '')
  return [
    row('script', 'one provider', 'two providers'),
    ...Object.keys(ONE_PROVIDER)
      .filter((name) => (find(name) ?? find(name + TWO_PROVIDERS_SUFFIX)) !== undefined)
      .map((name) => row(name, formatResult(find(name)), formatResult(find(name + TWO_PROVIDERS_SUFFIX)))),
    '',
    `${results.length - failed.length} of ${results.length} runs succeeded`,
    ...failed.map(({ reason }) => reason)
  ]
}

/** Scripts in the style of their libraries' tutorials. None of them is aware of Swarm. */
export const example: Example = {
  about: 'Thirty ordinary scripts run unchanged, and their output files are downloaded with their original names',
  network: { providers: 2, memoryMib: 3000 },
  prepare: async ({ folder, say, signal }) => {
    // The scripts share one environment, but each one's requirements are resolved from its own imports.
    const commands = [...Object.values(ONE_PROVIDER), ...Object.values(TWO_PROVIDERS)].map(({ command }) => command)
    for (const command of new Set([...commands, 'python long_trainer.py']))
      await buildDetectedEnvironment(join(folder, 'scripts'), commandWords(command, 'scripts.ts'), say, signal)
  },
  steps: [
    ...Object.entries(ONE_PROVIDER).map(([name, script]) => step(name, [], script)),
    ...Object.entries(TWO_PROVIDERS).map(([name, { flags, ...script }]) =>
      step(name + TWO_PROVIDERS_SUFFIX, flags, script)
    ),
    LOST_PROVIDER
  ],
  summary
}
