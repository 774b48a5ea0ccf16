import { join } from 'node:path'
import type { Example, Step, StepResult } from '../runner/definition.ts'
import { buildFoundEnvironment } from '../runner/environment.ts'
import { ONE_PROVIDER, type Script, TWO_PROVIDERS } from './scripts.ts'

const RUN = ['run', '--working-dir', 'scripts', '--memory', '2GB']

/** As in `long_trainer.py`. */
const STEPS = 120
const CHECKPOINT_EVERY = 20

/** Ends the name of a step that runs on two providers. */
const ON_TWO = '-on-two'

/** The command as it is typed in the folder of the scripts. */
function step(name: string, flags: readonly string[], { command, comesBack, says }: Script): Step {
  return {
    name,
    args: [...RUN, ...flags, '--', ...command.split(' ')],
    check: ({ find, stdout }, expect) => {
      for (const file of comesBack) expect(`${file} came back`, find(file).length > 0, find('**').join(', '))
      if (says !== undefined) expect(`it prints ${says}`, stdout.includes(says))
      expect('there is no warning about separate training runs', !stdout.includes('trains a separate model'))
    }
  }
}

/**
 * A training that saves a checkpoint every 20 steps, and whose provider is killed. Its steps since the last checkpoint are
 * lost, and those that were made while that checkpoint travelled.
 */
const LOST_PROVIDER: Step = {
  name: 'lost-provider',
  args: [...RUN, '--min-nodes', '1', '--', 'python', 'long_trainer.py'],
  faults: [{ when: { line: /step 75$/ }, do: 'kill', node: 'lead' }],
  check: ({ stdout, find }, expect) => {
    const steps = [...stdout.matchAll(/step (\d+)$/gm)].map(([, step]) => Number(step))
    const again = steps.findIndex((step, at) => step <= (steps[at - 1] ?? 0))
    const [last = 0, first = 0] = steps.slice(again - 1)
    expect(
      `it resumes at step ${first} on the other provider, and ${last - first + 1} steps are lost`,
      again > 0 && first > 1
    )
    expect('no more than two checkpoints are lost', last - first < 2 * CHECKPOINT_EVERY)
    expect(
      'it ends with the last step',
      steps.at(-1) === STEPS && find(`long-out/checkpoint-${STEPS}/model.safetensors`).length > 0
    )
  }
}

/** A table of scripts, and the reasons why some do not run. */
function summary(results: readonly StepResult[]): string[] {
  const shown = (result: StepResult | undefined): string =>
    result === undefined ? '-' : result.reason === '' ? `${(result.ms / 1000).toFixed(1)} s` : 'fails'
  const find = (name: string): StepResult | undefined => results.find((each) => each.name === name)
  const shownOnTwo = (name: string): string =>
    ONE_PROVIDER[name]?.onlyAlone === undefined ? shown(find(name + ON_TWO)) : `no: ${ONE_PROVIDER[name].onlyAlone}`
  const row = (...cells: string[]): string => cells.map((cell, at) => cell.padEnd(at === 0 ? 22 : 14)).join('')
  const failed = results.filter(({ reason }) => reason !== '')
  return [
    row('script', 'one provider', 'two providers'),
    ...Object.keys(ONE_PROVIDER)
      .filter((name) => (find(name) ?? find(name + ON_TWO)) !== undefined)
      .map((name) => row(name, shown(find(name)), shownOnTwo(name))),
    '',
    `${results.length - failed.length} of ${results.length} runs succeeded`,
    ...failed.map(({ reason }) => reason)
  ]
}

/** Scripts as the introductions of their libraries have them. None of them knows Swarm. */
export const example: Example = {
  about: 'Thirty ordinary scripts run unchanged, and their output files are downloaded with their original names',
  network: { providers: 2, memoryMib: 3000 },
  prepare: async ({ folder, say, signal }) => {
    // They share one environment, but each is resolved for what it imports.
    const commands = [...Object.values(ONE_PROVIDER), ...Object.values(TWO_PROVIDERS)].map(({ command }) => command)
    for (const command of new Set([...commands, 'python long_trainer.py']))
      await buildFoundEnvironment(join(folder, 'scripts'), command.split(' '), say, signal)
  },
  steps: [
    ...Object.entries(ONE_PROVIDER).map(([name, script]) => step(name, [], script)),
    ...Object.entries(TWO_PROVIDERS).map(([name, { flags, ...script }]) => step(name + ON_TWO, flags, script)),
    LOST_PROVIDER
  ],
  summary
}
