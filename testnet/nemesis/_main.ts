/** Runs the trials of some seeds, and prints a line for each and the totals. */
import { Command, InvalidArgumentError } from 'commander'
import { describeTrial, drawTrial } from './_plan.ts'
import { runTrials } from './_rounds.ts'
import { totals, type Verdict } from './_verdict.ts'

function addSeeds(text: string, seeds: number[] = []): number[] {
  const [, first, last = first] = /^([1-9]\d*)(?:-(\d+))?$/.exec(text) ?? []
  const length = Number(last) - Number(first) + 1
  if (!(length > 0)) throw new InvalidArgumentError('Use a seed like 7, or a range like 1-90.')
  return [...new Set([...seeds, ...Array.from({ length }, (_, index) => Number(first) + index)])]
}

function list(seeds: number[]): void {
  for (const trial of seeds.map(drawTrial)) console.log(`seed ${trial.seed}: ${describeTrial(trial, trial.faults)}`)
}

async function run(seeds: number[]): Promise<void> {
  const verdicts: Verdict[] = []
  for await (const { line, verdict, isExpected } of runTrials(seeds)) {
    console.log(`${process.uptime().toFixed(0).padStart(4)} s  ${line}`)
    verdicts.push(verdict)
    if (!isExpected) process.exitCode = 1
  }
  console.log(totals(verdicts))
}

await new Command('nemesis')
  .argument('<seeds...>', 'seeds and ranges, like 7 or 1-90', addSeeds)
  .option('--list', 'print the trials without running them')
  .action((seeds: number[], options: { list?: true }) => (options.list ? list(seeds) : run(seeds)))
  .parseAsync()
