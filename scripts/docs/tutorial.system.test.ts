/** Runs the commands of the tutorial, and finds each line that it shows in their output. */
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { NEEDS, test as it } from '../../testnet/local/_any-sandbox.ts'
import { Watchdog } from '../../testnet/local/watchdog.ts'
import { ROOT } from '../root.ts'
import { clone, onScreen, shell, withTerminal } from './_shell.ts'
import { codeBlocks } from './markdown.ts'
import { missingLines } from './transcript.ts'

const SEPARATOR = '-- next step --'
const PROVIDERS = ['navy-finch', 'kelp-puffin']
const OPENS_SHELL = /swarm-testnet exec requester$/m

const blocks = codeBlocks(readFileSync(join(ROOT, 'docs', 'start', 'tutorial.md'), 'utf8'))
const steps = blocks.flatMap(({ language, text }, at) => {
  const next = blocks[at + 1]
  return language === 'sh' ? [{ commands: text, shown: next?.language === 'text' ? next.text : '' }] : []
})

it(`${NEEDS} the tutorial works as printed`, async (t) => {
  t.timeout(600_000)
  const folder = clone(t)
  const run = async (lines: string[]) => {
    const here = lines.map((line) => line.replaceAll(/swarm-testnet (\w+)/g, `$& --dir ${join(folder, 'net')}`))
    return await shell(folder, ['exec 2>&1', ...here], {}).ended
  }
  const watchdog = new Watchdog()
  watchdog.add([join(ROOT, 'scripts/swarm-testnet'), 'down', '--dir', join(folder, 'net')])
  t.teardown(() => watchdog.close())
  t.teardown(async () => await run(['scripts/swarm-testnet down']))

  // The steps between the one that opens a shell and the last one are typed in that shell.
  const typed = steps.map(({ commands }) => `echo '${SEPARATOR}'\n${withTerminal(commands.trimEnd())}`)
  const opening = typed.findIndex((commands) => OPENS_SHELL.test(commands))
  const inside = join(folder, 'inside.sh')
  writeFileSync(inside, [`export TMPDIR=${folder}`, ...typed.slice(opening + 1, -1)].join('\n'))
  const { code, stdout } = await run([
    ...typed.slice(0, opening),
    `${typed[opening]} sh -e ${inside}`,
    ...typed.slice(-1)
  ])

  t.is(code, 0, stdout)
  const outputs = onScreen(stdout).split(SEPARATOR).slice(1)
  t.is(outputs.length, steps.length)
  for (const [at, { shown }] of steps.entries())
    t.deepEqual(missingLines(shown, outputs[at] ?? '', PROVIDERS), [], outputs[at])
})
