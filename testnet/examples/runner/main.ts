/**
 * `npm run example -- NAME`: starts a network of nodes on this machine, runs the example on it, checks the results and
 * removes the network. If a check fails, the exit code is 1.
 */
import { join, relative } from 'node:path'
import { parseArgs } from 'node:util'
import pc from 'picocolors'
import { defaultDataDir } from '../../../node/core/config/paths.ts'
import type { Example, Step } from './definition.ts'
import { exampleNames, loadExample } from './find.ts'
import { type ExampleEvent, type ExampleReport, runExample } from './run.ts'

const USAGE = 'npm run example -- NAME [--step STEP …] [--json] [--keep]'

function print(line = ''): void {
  process.stderr.write(`${line}\n`)
}

function onEvent(event: ExampleEvent): void {
  switch (event.kind) {
    case 'about':
      return print(pc.bold(event.text))
    case 'step':
      return print(`\n${pc.bold(event.text)}`)
    case 'line':
      return print(`  ${event.text}`)
    case 'fault':
      return print(`  ${pc.yellow('!')} ${event.text}`)
    case 'check':
      return print(
        `  ${event.holds ? pc.green('✓') : pc.red('✗')} ${event.text}${event.detail === '' ? '' : `: ${event.detail}`}`
      )
    case 'summary':
      return print(event.text)
    case 'kept':
      print(`\nThe network is still running. You can use it with`)
      print(`  scripts/swarm-testnet exec --dir ${event.text} requester scripts/swarm job list`)
      return print(`  scripts/swarm-testnet down --dir ${event.text}      ${pc.dim('# ends it')}`)
  }
}

function printOutcome(report: ExampleReport): void {
  print()
  const output = relative(process.cwd(), report.output) || '.'
  const seconds = `${(report.ms / 1000).toFixed(1)} s`
  if (report.ok)
    return print(`${pc.green('ok')}: ${report.checks.length} checks in ${seconds}; results are in ${output}`)
  print(`${pc.red('failed')} after ${seconds}: ${report.reason}`)
  print(pc.dim(`downloaded files are in ${output}`))
}

/** The steps with these names, or all. */
function stepsNamed({ steps }: Example, names: readonly string[] | undefined): readonly Step[] {
  const stepNames = steps.map(({ name }) => name)
  const unknownName = names?.find((name) => !stepNames.includes(name))
  if (unknownName !== undefined)
    throw new Error(`unknown step '${unknownName}'; available steps: ${stepNames.join(', ')}`)
  return steps.filter(({ name }) => names?.includes(name) ?? true)
}

async function main(): Promise<number> {
  const { values, positionals } = parseArgs({
    options: {
      keep: { type: 'boolean', default: false },
      json: { type: 'boolean', default: false },
      step: { type: 'string', multiple: true }
    },
    allowPositionals: true
  })
  const [name, ...extraArgs] = positionals
  if (name === undefined || extraArgs.length > 0) {
    print(`${USAGE}\nexamples: ${exampleNames().join(', ')}`)
    return 2
  }
  const { example, folder } = await loadExample(name)
  const steps = stepsNamed(example, values.step)
  const interruption = new AbortController()
  for (const signal of ['SIGINT', 'SIGTERM'] as const) {
    process.on(signal, () => {
      if (!interruption.signal.aborted) print(`\n${pc.bold('stopping the example and removing its network')}`)
      interruption.abort(new Error('interrupted'))
    })
  }
  const report = await runExample({
    name,
    example: { ...example, steps },
    folder,
    dir: join(defaultDataDir(), 'examples', name),
    output: join(process.cwd(), 'example-output', name),
    keep: values.keep,
    onEvent,
    signal: interruption.signal
  })
  printOutcome(report)
  if (values.json) console.log(JSON.stringify(report))
  return report.ok ? 0 : 1
}

try {
  process.exitCode = await main()
} catch (error) {
  print(pc.red((error as Error).message))
  process.exitCode = 1
}
