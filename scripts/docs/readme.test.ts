import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import test from 'ava'
import { ROOT } from '../root.ts'
import { commandsOf, readmeBlocks } from './readme.ts'

/** The tests that run the commands of the README. */
const RUN_BY: Array<[RegExp, string]> = [
  [/^npm (test|run test:unit)$/, 'these are the tests themselves'],
  [/^npm ci$/, 'every npm script does this first (scripts/setup/packages.mjs)'],
  [/^npm run demo$|^sudo |^export |^swarm (join|run) /, 'readme.system.test.ts'],
  [/^scripts\/swarm-testnet sim run /, 'readme.network.test.ts']
]

test('every command of the README is run by a test', (t) => {
  const commands = readmeBlocks().flatMap(commandsOf)
  t.true(commands.length > 5)
  t.deepEqual(
    commands.filter((command) => !RUN_BY.some(([pattern]) => pattern.test(command))),
    [],
    'write a test that runs the command, and name it here'
  )
})

test('every npm script that a page names exists', (t) => {
  const { scripts } = JSON.parse(readFileSync(join(ROOT, 'package.json'), 'utf8')) as { scripts: object }
  const named = readmeBlocks().flatMap((block) => [...block.matchAll(/npm run ([\w:]+)/g)].map(([, name = '']) => name))
  t.deepEqual(
    named.filter((name) => !(name in scripts)),
    []
  )
})

test('comments and empty lines are not commands', (t) => {
  t.deepEqual(commandsOf("# first\n\na --b '#1'   # what it does\nc\n"), ["a --b '#1'", 'c'])
})
