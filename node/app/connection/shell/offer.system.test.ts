/** Every command with a project asks before it sends more of the user's shell, and takes the flags that do the same. */
import { execFileSync } from 'node:child_process'
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import test, { type ExecutionContext } from 'ava'
import { DEFAULT_NETWORK } from '../../../../protocol/network/names.ts'
import { MAIN, start, swarm } from '../../cli/_harness.ts'
import { besideStranger } from '../../cli/_stranger.ts'
import { startAgent } from '../../mcp/_agent.ts'
import { inBackground, inTerminal } from '../../terminal/_terminal.ts'

const QUESTION = '[y/N/choose]'
const FLAGS = '--repository --include data --shell-env RUN_MODE'
const EVERYTHING = { repository: { subdir: 'src' }, include: ['data'], env: { RUN_MODE: 'quick' } }
const PROGRAM = '-- python train.py'
const JOB = '{command: python train.py}'

async function project(t: ExecutionContext, network?: string) {
  t.timeout(300_000)
  const place = await besideStranger(t, network)
  const cwd = join(place.cwd, 'src')
  mkdirSync(join(cwd, 'data'), { recursive: true })
  place.write('.gitignore', 'data/\n')
  place.write('labels.txt', 'cat')
  place.write('src/data/set.csv', '1')
  place.write('src/train.py', 'import os\nprint(os.environ["RUN_MODE"], open("data/set.csv"), open("../labels.txt"))')
  execFileSync('sh', ['-c', 'git init -q && git add -A'], { cwd: place.cwd, env: place.env })
  const env: NodeJS.ProcessEnv = { ...place.env, RUN_MODE: 'quick' }
  const typed = async (line: string, ...replies: string[]): Promise<string> => {
    const within = inTerminal(replies.map((reply, index) => [index === 0 ? QUESTION : '[y/N]', reply]))
    return (await start(line.split(' '), { cwd, env, within }).ended).stdout
  }
  const piped = async (line: string, more = {}) => await swarm(line.split(' '), { cwd, env: { ...env, ...more } })
  const lastSent = (): unknown[] => {
    const job = place.sent.at(-1)
    return [job?.repository?.subdir, job?.include, job?.env['RUN_MODE']].flat().filter(Boolean)
  }
  return { ...place, cwd, env, typed, piped, lastSent }
}

/** `@` stands for the name of the work, and `FLAGS` for the place of the flags. */
const COMMANDS: Array<{ line: string; file?: string }> = [
  { line: `run FLAGS --name @ ${PROGRAM}` },
  { line: 'run @.yaml FLAGS', file: 'name: @\ncommand: python train.py' },
  { line: 'run @.yaml FLAGS --name @', file: 'workdir: .\nresources: {cpus: 1}\nrun: python train.py' },
  { line: 'run FLAGS @.yaml', file: `steps:\n  @: ${JOB}` },
  {
    line: 'tune FLAGS @.yaml',
    file: `name: @\nmetric: loss\nmode: min\ntrials: 1\nsearcher: random\nspace: {x: {type: choice, values: [1]}}\njob: ${JOB}`
  },
  { line: `map FLAGS --name @ 1..2 ${PROGRAM} {}` },
  { line: `serve FLAGS --name @ ${PROGRAM}` },
  { line: 'notebook FLAGS --name @ --no-browser --region nowhere' },
  { line: 'dev FLAGS --name @ --region nowhere' },
  { line: 'job again first FLAGS --name @' },
  { line: `--on lab run FLAGS --name @ ${PROGRAM}` }
]

for (const { line, file } of COMMANDS)
  test(`a yes and the flags reach the jobs of swarm ${line}`, async (t) => {
    const { env, typed, piped, sentAs, write } = await project(t)
    if (line.includes('again')) await piped(`run -d --name first ${PROGRAM}`, { SWARM_STRICT: 'false' })
    if (line.includes('--on')) {
      const home = env['HOME'] ?? ''
      writeFileSync(join(home, 'ssh'), `#!/bin/sh\nexec '${process.execPath}' -- '${MAIN}' remote-host\n`, {
        mode: 0o755
      })
      Object.assign(env, { PATH: `${home}:${env['PATH']}`, XDG_STATE_HOME: join(home, 'state') })
    }
    const lineFor = (name: string, flags: string): string => {
      if (file !== undefined) write(`src/${name}.yaml`, file.replace('@', name))
      return line.replaceAll('@', name).replace('FLAGS', flags)
    }
    const { stderr } = await piped(lineFor('flagged', `-d ${FLAGS}`))
    t.like(await sentAs('flagged'), EVERYTHING, stderr)
    t.notRegex(stderr, /your shell has more/)
    const stateFile = (await sentAs('flagged'))?.repository?.stateFile ?? ''
    // A host deletes its copy as soon as the job no longer needs it.
    t.true(line.includes('--on') ? stateFile.startsWith('/') : existsSync(stateFile))
    const said = await typed(lineFor('asked', '-d'), 'y\r')
    t.regex(said, /^ {2}data\/ .*^ {2}RUN_MODE\r?\nStrangers may receive.*Also send these to anyone\b/ms)
    t.like(await sentAs('asked'), EVERYTHING, said)
  })

test('an answer holds for its audience until it is forgotten, and agents do not inherit it', async (t) => {
  const { cwd, env, dataDir, typed, piped, lastSent, sentAs } = await project(t)
  const mine = `run -d --only mine --name mine ${PROGRAM}`
  t.notRegex(await typed(mine, 'choose\r', '\r', 'y\r', 'y\r'), /trangers/)
  t.deepEqual(lastSent(), ['data', 'quick'])
  t.regex((await piped(mine)).stderr, /^also sending to your machines: data.*RUN_MODE/m)
  t.deepEqual(lastSent(), ['data', 'quick'])
  t.notRegex(readFileSync(join(dataDir, 'consent.json'), 'utf8'), /quick/)
  t.regex((await piped('job again mine -d --only anyone')).stderr, /RUN_MODE to anyone, which you have not allowed/)

  const { call } = await startAgent(t, cwd, env)
  t.regex(await call('run', { command: 'python train.py', only: 'mine' }), /names .*data/)
  const answer = await call('run', { command: 'python train.py', name: 'agent', only: 'mine', strict: false })
  t.truthy(await sentAs('agent'), answer)
  t.deepEqual(lastSent(), [])

  t.regex(await typed(`run -d ${PROGRAM}`, '\r'), /Also send these to anyone/)
  t.notRegex(await typed(`run -d ${PROGRAM}`, 'y\r'), /also send/i)
  t.deepEqual(lastSent(), [])
  t.regex((await piped('consent')).stdout, /^ {2}send to your machines .*: src\/data\/?, RUN_MODE$/m)
  await piped('consent forget')
  t.regex((await piped(mine)).stderr, /which the job would not get/)
})

test('an answer can hold for all projects', async (t) => {
  const { cwd, env, typed, piped, lastSent } = await project(t)
  const line = `run -d --only mine ${PROGRAM}`
  t.regex(await typed(line, 'always\r'), /decide about git, ignored files, variables in all projects/)
  const other = join(env['HOME'] ?? '', 'other')
  execFileSync('cp', ['-R', join(cwd, '..'), other])
  const { stderr } = await swarm(line.split(' '), { cwd: join(other, 'src'), env })
  t.regex(stderr, /also sending to your machines: the repository.*RUN_MODE/)
  t.deepEqual(lastSent(), ['src', 'data', 'quick'])
  t.regex((await piped('consent')).stdout, /^all projects\n {2}send to your machines/)
  t.regex((await piped(`run -d ${PROGRAM}`)).stderr, /which the job would not get/)
})

test('a terminal asks once whether to run without a path outside the project', async (t) => {
  const { cwd, env, piped, sent } = await project(t)
  const file = join(env['HOME'] ?? '', 'corpus.txt')
  writeFileSync(file, 'text')
  const line = `run -d --only mine --repository --include data --shell-env RUN_MODE -- cat ${file}`
  const within = (reply: string): string[] => inTerminal([['Run without it?', reply]])
  t.regex((await start(line.split(' '), { cwd, env, within: within('\r') }).ended).stdout, /--data NAME=/)
  await start(line.split(' '), { cwd, env, within: within('y\r') }).ended
  await piped(line)
  t.is(sent.length, 2)
})

test('a yes among friends keeps the job from strangers who join later, and a wider re-run asks again', async (t) => {
  const { node, stranger, typed, sent } = await project(t, DEFAULT_NETWORK)
  await node.people.join(stranger.people.invite('ann', Date.now() + 600_000), 'sam')
  t.regex(await typed(`run -d --name first ${PROGRAM}`, 'y\r'), /Also send these to sam\?/)
  t.like(sent, [{ ...EVERYTHING, only: 'mine,sam', withinSetting: true }])
  t.regex(await typed('job again first -d --only anyone', 'y\r'), /the repository.*Also send these to anyone\?/s)
  t.like(sent[1], { ...EVERYTHING, only: 'anyone', withinSetting: undefined })
})

test('a stricter setting narrows the work that a yes submitted, and a wider one does not widen it', async (t) => {
  const { node, stranger, typed, piped } = await project(t, DEFAULT_NETWORK)
  await node.people.join(stranger.people.invite('ann', Date.now() + 600_000), 'sam')
  await typed(`run -d --name first ${PROGRAM}`, 'y\r')
  const rulesWith = async (setting: string): Promise<string[]> => {
    await piped(`only ${setting}`)
    return (await piped('job again first -d')).stderr.match(/(?<=restricted by ).*/g) ?? []
  }
  t.deepEqual(await rulesWith('mine'), ['--only mine,sam', 'the setting only=mine'])
  t.deepEqual(await rulesWith('anyone'), ['--only mine,sam'])
})

test('--yes, Ctrl+D and a background job are refused, and leave no answer', async (t) => {
  const { cwd, env, typed, piped, sent } = await project(t)
  const within = inBackground()
  for (const run of [
    () => typed(`run -dy ${PROGRAM}`, 'y\r'),
    () => typed(`run -d ${PROGRAM}`, '\x04'),
    async () => (await start(`run -d ${PROGRAM}`.split(' '), { cwd, env, within }).ended).stdout
  ])
    t.regex(await run(), new RegExp(`to send: add ${FLAGS}`))
  t.is(sent.length, 0)
  t.deepEqual(JSON.parse((await piped('consent --json')).stdout), { answers: [] })
})

test('silence is a timeout', (t) => {
  const from = (file: string): string => JSON.stringify(new URL(`../../terminal/${file}.ts`, import.meta.url))
  const program = `import { askToSend } from ${from('shell-question')}; import { processOutput } from ${from('output')}
    console.log('answer: ' + await askToSend(processOutput(false).err, { who: 'anna', labels: ['A'], kinds: 'variables' }, 500))`
  const [python = '', ...args] = inTerminal([])
  const said = execFileSync(python, [...args, process.execPath, '--input-type=module', '-e', program], {
    timeout: 60_000
  })
  t.regex(String(said), /answer: timeout/)
})
