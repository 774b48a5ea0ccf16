/** The workloads that a deputy manages, with one program that stops at a gate in each of two stages. */
import { EXAMPLES, FILE } from './_workloads.ts'

/**
 * A gate is a `sleep` under the name `$GATE STAGE`, so the test sees every run of a stage while the laptop is off.
 * The second stage builds on the file of the first.
 */
export const PROGRAM = `
import json, os, signal, subprocess, sys
from swarm import trial

def run(stage):
    gate = subprocess.run([os.environ['GATE'] + ' ' + stage, '3600'], executable='sleep')
    if gate.returncode != -signal.SIGUSR1: sys.exit('the gate was not opened')
    with open('rows.txt', 'a') as rows: print(stage, file=rows)

mode = sys.argv[1]
if mode == 'both':
    if not os.path.exists('rows.txt'): run('first')
    run('second')
elif mode == 'trial':
    run('first' if json.loads(os.environ['SWARM_TRIAL'])['number'] == 0 else 'second')
    with open('rows.txt', 'a') as rows: print(trial.params(), file=rows)
    trial.report(1, loss=trial.params()['rate'])
elif mode == 'reader':
    with open('rows.txt', 'w') as rows: rows.write(open(os.environ['SWARM_DATA'] + '/input/rows.txt').read())
    run('second')
elif mode == 'piece':
    run(sys.argv[2])
    os.remove('rows.txt')
    print(sys.argv[2])
else:
    run(mode)
`

export interface Row {
  title: string
  /** Short enough for the name of a workload. */
  name: string
  /** The arguments of `swarm`, without the flags that all rows have. */
  submit: string[]
  /** The content of `FILE`, given the job fields that all rows have. */
  file?: (name: string, job: object) => object
  /** The arguments before its name that wait for its end, and download its results. */
  collect: string[]
  /** The stages that start, if the provider is killed during the second. */
  runs: string[]
  /** The files to compare with an undisturbed run. */
  results: string
}

const MAIN = 'python3 main.py'
const JOB = ['run', '--ray=none', '--wait=10m']
const BOTH_STAGES = ['first', 'second', 'second']

export const ROWS: Row[] = [
  {
    title: 'job: it ends while the host is down',
    name: 'job',
    submit: [...JOB, '--', `${MAIN} first`],
    collect: ['job', 'wait'],
    runs: ['first'],
    results: '**/rows.txt'
  },
  {
    title: "restartable job: it resumes from the deputy's backup",
    name: 'restart',
    submit: [...JOB, '--min-nodes=1', '--', `${MAIN} both`],
    collect: ['job', 'wait'],
    runs: BOTH_STAGES,
    results: '**/rows.txt'
  },
  {
    title: 'pipeline: the deputy starts its next step, and retries it',
    name: 'steps',
    submit: ['run', FILE],
    file: (name, job) => ({
      name,
      steps: {
        first: { ...job, command: `${MAIN} first` },
        second: { ...job, command: `${MAIN} reader`, data: { input: 'job:first' } }
      }
    }),
    collect: ['pipeline', 'watch'],
    runs: BOTH_STAGES,
    results: 'second/**/rows.txt'
  },
  {
    title: 'study: the deputy starts its next trial, and moves it',
    name: 'study',
    submit: ['tune', FILE],
    file: (name, job) => ({
      name,
      job: { ...job, command: `${MAIN} trial` },
      space: { rate: { type: 'log', min: 0.1, max: 1 } },
      searcher: { name: 'random', seed: 1 },
      metric: 'loss',
      trials: 2,
      parallel: 1
    }),
    collect: ['tune', 'watch'],
    runs: BOTH_STAGES,
    results: '**/rows.txt'
  },
  {
    title: 'map: the deputy keeps the piece that was done, and reassigns the other',
    name: 'map',
    submit: ['map', 'first', 'second', '--', `${MAIN} piece {}`],
    collect: ['map', 'watch'],
    runs: BOTH_STAGES,
    results: 'results.txt'
  },
  {
    title: 'fine-tuning: it trains the same adapter',
    name: 'tuning',
    submit: ['finetune', '--wait=10m', '--epochs=2', '--requirements=none', 'hf:owner/model', EXAMPLES],
    collect: ['job', 'wait'],
    runs: [],
    results: '**/adapter_model.safetensors'
  }
]
