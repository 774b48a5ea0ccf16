import { existsSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { ensureOptuna } from '../../../node/workloads/studies/environment.ts'
import type { StudyView } from '../../../node/workloads/studies/view.ts'
import type { Example } from '../runner/definition.ts'

/** The same search twice: with Ray Tune in one job, and as a study on three providers, one of which is killed. */
export const example: Example = {
  about:
    'Ray Tune in a multi-node job; then a study of 30 trials over three providers: Bayesian search, early stopping, and one provider dies',
  network: { providers: 3 },
  steps: [
    {
      name: 'gang',
      args: [
        ...['run', '--nodes', '2', '--memory', '1500MB', '--requirements', 'requirements.txt', '--env', 'TRIALS=4'],
        ...['--', 'python', 'ray_tune.py']
      ],
      check: ({ stdout, find }, expect) => {
        const [, loss = '9'] = /best loss ([0-9.]+) with/.exec(stdout) ?? []
        expect('Ray Tune found a configuration that learns', Number(loss) < Math.LN2, loss)
        expect('the results of each trial were downloaded', find('params.json').length === 4)
      }
    },
    {
      name: 'study',
      // The nodes have no internet access, so install Optuna first.
      before: async () => void (await ensureOptuna({ onProgress: () => {} })),
      args: ['tune', 'study.yaml', '--json'],
      // Kill the provider of a trial that has a checkpoint. Between the ASHA rungs at steps 9 and 27, the trial will
      // not be stopped early.
      faults: [
        {
          when: { event: 'job:progress', fits: ({ step }) => Number(step) >= 10 },
          do: 'kill',
          node: 'lead'
        }
      ],
      check: ({ stdout, output, lost }, expect) => {
        const study = JSON.parse(stdout) as StudyView
        const { trials, best, asha } = study
        const countInPhase = (phase: string): number => trials.filter((trial) => trial.phase === phase).length
        expect(
          'all trials finished',
          trials.length === 30 && countInPhase('completed') + countInPhase('stopped') === 30,
          `${countInPhase('completed')} completed, ${countInPhase('stopped')} stopped, ${countInPhase('failed')} failed`
        )
        const bestTrial = trials.find(({ number }) => number === best)
        expect(
          'the best one learned: half the loss of a guess (ln 2), or less',
          (bestTrial?.value ?? 9) < Math.LN2 / 2 && bestTrial?.step === asha?.max,
          `trial ${best}: ${bestTrial?.value}`
        )
        const share = study.steps / (30 * (asha?.max ?? 1))
        expect('early stopping saved most of the work', share <= 0.6, `${Math.round(share * 100)} % of the steps`)
        // `losses` counts how often a trial lost its provider, and `redone` the steps that it had to repeat.
        const resumedTrials = trials.filter(({ losses }) => losses > 0)
        expect(
          'a provider died, and its trials resumed on other providers',
          lost.length === 1 && resumedTrials.length > 0,
          resumedTrials.map(({ number, providers }) => `${number}: ${providers.join(' → ')}`).join('; ')
        )
        expect(
          'it cost each of them at most one rung',
          resumedTrials.every(({ redone }) => redone <= 18),
          resumedTrials.map(({ redone }) => `${redone} steps`).join(', ')
        )
        for (const name of ['study.svg', 'study.md', 'trials.csv', 'best.json'])
          expect(`${name} is there`, existsSync(join(output, name)))
        expect(
          'the plot shows the best trial',
          readFileSync(join(output, 'study.svg'), 'utf8').includes(`trial ${best}: `)
        )
      }
    }
  ]
}
