import test from 'ava'
import type { Command } from 'commander'
import { givenFlags, loadConfig } from '../../core/config/index.ts'
import { SYNONYMS, expandSynonym } from '../command/guesses.ts'
import { createProgram } from './program.ts'

test('all of several --notify of swarm start count, as those of swarm run do', async (t) => {
  const program = await createProgram(['start'])
  const start = program.commands.find((command) => command.name() === 'start')
  start?.parseOptions(['--notify', 'desktop', '--notify', 'https://ntfy.sh/mine', '--name', 'a', '--name', 'b'])
  t.deepEqual(start && givenFlags(start), { notify: 'desktop,https://ntfy.sh/mine', name: 'b' })
})

/** The command at a path like `service install`. */
async function commandAt(path: string): Promise<Command> {
  const words = path.split(' ').filter(Boolean)
  return words.reduce<Command>(
    (parent, word) => {
      const found = parent.commands.find((one) => one.name() === word || one.aliases().includes(word))
      if (found === undefined) throw new Error(`no command ${path}`)
      return found
    },
    await createProgram(words)
  )
}

async function helpOf(path: string): Promise<string> {
  const command = await commandAt(path)
  command.args = ['--all']
  return command.configureOutput({ getOutHelpWidth: () => 80 }).helpInformation()
}

/** The commands and long flags under each heading of a help text. */
function sections(help: string): Map<string, string[]> {
  const found = [...help.matchAll(/^(\S.*):\n((?: {2}.*\n)+)/gm)]
  return new Map(
    found.map(([, heading = '', body = '']) => [
      heading,
      [...body.matchAll(/^ {2}(?:-\w, )?([\w-]+)/gm)].map(([, name = '']) => name)
    ])
  )
}

/** What the program prints for arguments that ask for help. */
async function printedFor(typed: string): Promise<string> {
  let text = ''
  const program = (await createProgram([])).configureOutput({ writeOut: (part) => (text += part) })
  await program.parseAsync(expandSynonym(typed.split(' ')), { from: 'user' }).catch(() => {})
  return text
}

test('swarm --help fits 40 lines of 80 columns, names real commands, and points to the others', async (t) => {
  const help = await printedFor('--help')
  t.regex(help, /^(.{0,80}\n){20,40}$/)
  t.regex(help, /swarm help --all/)
  for (const name of ['network', 'queue', 'tune']) t.regex(help, new RegExp(`^ {2}swarm ${name} `, 'm'))
  t.notRegex(help, /USD|price|cost|earn|spend/)
  for (const [, path = ''] of help.matchAll(/^ {2}swarm((?: [a-z]+(?= ))+)/gm)) await t.notThrowsAsync(commandAt(path))
  for (const typed of ['-h', 'help']) t.is(await printedFor(typed), help)
  const all = await printedFor('help --all')
  for (const command of (await createProgram([])).commands) t.regex(all, new RegExp(`^ {2}${command.name()} `, 'm'))
})

test('a synonym runs a command that exists, and hides none', async (t) => {
  for (const [command, synonyms] of Object.entries(SYNONYMS)) {
    await t.notThrowsAsync(commandAt(command))
    for (const synonym of synonyms) await t.throwsAsync(commandAt(synonym), { message: /no command/ })
  }
})

for (const path of ['start', 'service install']) {
  test(`swarm ${path} takes times and sizes with units`, async (t) => {
    const given = async (typed: string): Promise<unknown> => {
      const command = await commandAt(path)
      command.parseOptions(typed.split(' '))
      return loadConfig({ ...givenFlags(command), dataDir: '/nonexistent' }, {}).config
    }
    const expected = { maxTermMs: 86_400_000, memoryMib: 512, savedMib: 2048 }
    t.like(await given('--max-term 24h --memory 512MiB --max-saved 2GiB'), expected)
    await t.throwsAsync(given('--memory 512'), { message: /^--memory: '512' has no unit/ })
    t.notRegex(await helpOf(path), /-(ms|mib|gib|days)\b/)
  })
}

test('swarm help --all says what Swarm is, and lists every command under a task, jobs first', async (t) => {
  const help = await helpOf('')
  t.regex(help, /peer-to-peer/)
  const groups = sections(help)
  t.deepEqual(
    [...groups.keys()],
    [
      'Global options',
      'Run jobs',
      'Serve models and run workloads',
      'Run a node and lend GPUs',
      'Friends and networks',
      'Set up and troubleshoot'
    ]
  )
  t.deepEqual(groups.get('Run jobs')?.slice(0, 6), ['run', 'ps', 'logs', 'cancel', 'exec', 'ssh'])
})

for (const [path, flag] of [
  ['run', '--gpus'],
  ['job again', '--gpus'],
  ['notebook', '--gpus'],
  ['map', '--chunk'],
  ['serve', '--replicas'],
  ['start', '--allow'],
  ['service install', '--allow']
] as const) {
  test(`swarm ${path} --help groups its flags, with the common ones first and the global ones last`, async (t) => {
    const help = await helpOf(path)
    const groups = [...sections(help)].filter(([, [first]]) => first?.startsWith('--'))
    const headings = groups.map(([heading]) => heading)
    t.deepEqual([headings[0], headings.at(-1)], ['Common options', 'Global options'])
    t.true(groups[0]?.[1].includes(flag))
    t.false(headings.includes('Options'), 'every flag has a group')
    for (const [heading, flags] of groups) t.true(flags.length <= 16, `${heading} is short enough to scan`)
    t.deepEqual(
      help.split('\n').filter((line) => line.length > 80),
      []
    )
  })
}

test('a shortcut has the flags and arguments of its job command', async (t) => {
  const shape = ({ options, registeredArguments }: Command): string[] => [
    ...options.filter(({ hidden }) => !hidden).map(({ flags }) => flags),
    ...registeredArguments.map((argument) => argument.name())
  ]
  for (const [shortcut, command] of Object.entries({ ps: 'list', logs: 'logs', cancel: 'stop', exec: 'exec' }))
    t.deepEqual(shape(await commandAt(shortcut)), shape(await commandAt(`job ${command}`)), shortcut)
})

test('swarm exec leaves the flags of a command to it, with or without two dashes', async (t) => {
  for (const typed of [
    '--rank 1 train ls -l --json',
    '-it train --rank 1 ls -l --json',
    'train --rank 1 -- ls -l --json'
  ]) {
    const exec = await commandAt('exec')
    t.deepEqual(exec.parseOptions(typed.split(' ')), { operands: ['train', 'ls', '-l', '--json'], unknown: [] }, typed)
    t.like(exec.opts(), { rank: '1', json: undefined }, typed)
  }
})

test('swarm run --help fits 60 lines and agrees with --help-all, which has every flag', async (t) => {
  const printed = async (flag: string): Promise<string> => {
    let text = ''
    const run = (await commandAt('run')).configureOutput({ writeOut: (part) => (text += part) })
    await t.throwsAsync(run.parseAsync(['--nodes', '2', flag], { from: 'user' }), { message: '(outputHelp)' })
    return text
  }
  const short = await printed('--help')
  const long = await printed('--help-all')
  t.regex(short, /^(.{0,80}\n){10,60}$/)
  t.is(await printed('-h'), short)
  const { options } = await commandAt('run')
  for (const [, flags, byDefault = ''] of short.matchAll(/^ {2}(-.*?) {2}.*?(\(default: .*)?$/gm))
    t.true(options.find((option) => option.flags === flags)?.description.includes(byDefault), flags)
  for (const { flags, hidden } of options) t.true(hidden || long.includes(flags), flags)
  t.regex(long, /^Exit codes/m)
})
