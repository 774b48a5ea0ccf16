/** A requester looks into its running jobs with a shell, and with the real `ssh`, `scp`, `sftp` and `rsync`. */
import { spawnSync } from 'node:child_process'
import { randomBytes } from 'node:crypto'
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import test from 'ava'
import { hasSshPackage } from '../../node/lease/environment/ssh-package.ts'
import { WAITING } from './_programs.ts'
import { stage } from './_shared-stage.ts'
import { ENVIRONMENT, NEEDS, test as it } from './_stage.ts'
import { inNamespace, testnetEnvironment } from './process.ts'

const lacks = [
  ...(spawnSync('ssh', ['-V']).error === undefined ? [] : ['ssh']),
  ...(ENVIRONMENT !== undefined && hasSshPackage(ENVIRONMENT) ? [] : ['the SSH server of `swarm setup`'])
]
const ssh = lacks.length === 0 ? it : test.skip
const hasRsync = spawnSync('rsync', ['--version']).error === undefined
const NEEDS_SSH = lacks.length === 0 ? NEEDS : `[needs ${lacks.join(', ')}]`

/** Says something to everybody who connects. */
const SERVING = `
import socket
server = socket.create_server(("127.0.0.1", 9000))
print("ready", flush=True)
while True:
    server.accept()[0].send(b"from the job")
`
const READ_PORT = 'import socket; print(socket.create_connection(("127.0.0.1", 9001)).makefile().read())'

const config = (): string => join(stage.dir, 'ssh-config')

/** Writes the entries of a job for `ssh`. Returns how to start programs where the requester is, with them and without. */
async function sshOf(job: string) {
  const { requester } = stage
  const { stdout: entries } = await stage.swarm(requester, 'ssh-config', job)
  writeFileSync(config(), `${entries}\n${(await stage.swarm(requester, 'ssh-config')).stdout}`)
  const start = (input: string, argv: string[]) => {
    const [file = '', ...rest] = inNamespace(requester.namespace, argv)
    const env = testnetEnvironment(requester.env)
    const { status, stdout, stderr } = spawnSync(file, rest, { cwd: stage.dir, env, input, timeout: 100_000 })
    return { status, stdout: stdout.toString(), stderr: stderr.toString() }
  }
  return {
    start,
    run: (input: string, program: string, ...args: string[]) => start(input, [program, '-F', config(), ...args])
  }
}

const exec = async (...args: string[]) => await stage.swarm(stage.requester, 'job', 'exec', ...args)

it(`${NEEDS} a shell is in the sandbox of the job, with its user, variables and memory cap, and ends with the job`, async (t) => {
  const { requester } = stage
  const job = await stage.submit(requester, WAITING, { nodes: 2, env: { SECRET: 'sesame' } })
  const { lead, others } = await stage.waitForProgram(requester, job)
  const script = 'id -un; pwd; ls; echo $SECRET $SWARM_JOB; cat /etc/hostname; echo problem >&2; exit 7'
  const { code, stdout, stderr } = await exec(job, '--', 'sh', '-c', script)
  t.like({ code, stderr }, { code: 7, stderr: 'problem\n' })
  t.regex(stdout, new RegExp(`^job\n/work\nmain.py\nsesame ${job}\nswarm-\\w+\n$`))

  const ranks = await Promise.all(['0', '1'].map(async (rank) => await exec(job, '--rank', rank, '--', 'hostname')))
  t.is(new Set(ranks.map((ran) => ran.stdout)).size, 2, 'each rank is another machine')
  const none = await exec(job, '--rank', '2', '--', 'true')
  t.regex(none.stderr, /has no rank 2: it runs with the ranks 0 to 1/)

  const hungry = await exec(job, '--rank', '1', '--', 'python3', '-c', 'x = bytearray(5_000_000_000)')
  t.not(hungry.code, 0, 'a shell has no more memory than the job')

  const [other] = others
  const rank = stage.peerOf(other!) === (await stage.view(requester, job)).members[1]?.peer ? '1' : '0'
  const sleeping = ['--', 'sh', '-c', 'echo ready; exec sleep 1000']
  const guest = stage.start(requester, ['job', 'exec', job, '--rank', rank, ...sleeping])
  await guest.waitFor('stdout', /ready/)
  t.teardown(async () => void (await stage.swarm(other!, 'provider', 'set', '--attach')))
  await stage.swarm(other!, 'provider', 'set', '--no-attach')
  t.is((await guest.ended).code, 123, 'who is in has to leave')
  const refused = await exec(job, '--rank', rank, '--', 'true')
  t.is(refused.code, 2)
  t.regex(refused.stderr, /does not allow attaching to running jobs: its owner disabled it/)
  await stage.swarm(other!, 'provider', 'set', '--attach')

  const open = stage.start(requester, ['job', 'exec', job, ...sleeping])
  await open.waitFor('stdout', /ready/)
  t.regex((await stage.swarm(requester, 'job', 'show', job)).stdout, /attached [^]*shell on [\w-]+, since/)
  await stage.swarm(requester, 'job', 'stop', job)
  const ended = await open.ended
  t.is(ended.code, 123)
  t.regex(ended.stderr, /has ended, which closed the session/)
  t.true(
    stage.history(lead).some(({ event }) => event === 'attach:opened'),
    'the provider has an event too'
  )
  const late = await exec(job, '--', 'true')
  t.regex(late.stderr, /is not running \(it is ended\)/)
  await stage.expectNothingLeft(t)
})

ssh(
  `${NEEDS_SSH} ssh, scp, sftp, rsync and ssh -L reach a job by its name, and leave nothing at the provider`,
  async (t) => {
    const { requester } = stage
    const job = await stage.submit(requester, SERVING)
    await stage.waitForProgram(requester, job)
    const { start, run } = await sshOf(job)
    const command = run('typed', 'ssh', 'main', 'cat; pwd; echo problem >&2; exit 5')
    t.deepEqual(command, { status: 5, stdout: 'typed/ray\n', stderr: 'problem\n' })
    const direct = await stage.swarm(requester, 'ssh', 'main', '--', 'pwd; exit 5')
    t.like(direct, { code: 5, stdout: '/ray\n' }, '`swarm ssh` needs no config file')
    t.like(run('', 'ssh', '-tt', 'main.swarm', 'test -t 0 && echo $TERM'), { status: 0 })

    // This is a little more than ssh takes from the job before its own reader begins.
    const slowly = `ssh -F '${config()}' main 'head -c 2250000 /dev/zero' | (sleep 1; wc -c)`
    t.is(start('', ['sh', '-c', slowly]).stdout, '2250000\n', 'a slow reader gets all output')

    const file = join(stage.dir, 'file')
    writeFileSync(file, randomBytes(3_000_000))
    t.like(run('', 'scp', '-q', file, `${job}:sent`), { status: 0, stderr: '' })
    t.like(run('', 'scp', '-q', `${job}:sent`, `${file}.back`), { status: 0, stderr: '' })
    t.true(readFileSync(file).equals(readFileSync(`${file}.back`)))
    t.regex(run('ls -l\nrm sent\n', 'sftp', '-b', '-', 'main').stdout, /3000000 .* sent/)

    if (hasRsync) {
      const folder = join(stage.dir, 'folder')
      mkdirSync(folder)
      for (const name of ['one', 'two']) writeFileSync(join(folder, name), randomBytes(100_000))
      const sync = (...places: string[]) => start('', ['rsync', '-ai', '-e', `ssh -F ${config()}`, ...places])
      t.like(sync(`${folder}/`, 'main.swarm:folder/'), { status: 0, stderr: '' })
      writeFileSync(join(folder, 'two'), 'new')
      t.is(sync(`${folder}/`, 'main.swarm:folder/').stdout.match(/^<f/gm)?.length, 1, 'only what has changed is sent')
      t.like(sync('main.swarm:folder/', `${folder}.back/`), { status: 0, stderr: '' })
      for (const name of ['one', 'two'])
        t.true(readFileSync(join(folder, name)).equals(readFileSync(join(`${folder}.back`, name))))
    } else t.log('rsync is not installed here, so it was not tested')

    // It goes to the background once it listens, and ends with the job.
    start('', ['sh', '-c', `ssh -F '${config()}' -f -L 9001:localhost:9000 main 'sleep 1000' > log 2>&1`])
    t.is(start('', ['python3', '-c', READ_PORT]).stdout, 'from the job\n', 'ssh -L leads to a port of the job')

    await stage.swarm(requester, 'job', 'stop', job)
    const late = run('', 'ssh', 'main', 'true')
    t.is(late.status, 255)
    t.regex(late.stderr, /is not running \(it is ended\)/)
    await stage.expectNothingLeft(t)
  }
)
