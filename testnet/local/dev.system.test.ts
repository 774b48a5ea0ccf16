/** `swarm dev` through real nodes. `node/app/cli/dev-sync/sync.python.test.ts` has the kinds of edits. */
import { spawn } from 'node:child_process'
import { existsSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { inTerminal } from '../../node/app/terminal/_terminal.ts'
import { Running, TIMEOUT_MS } from './_running.ts'
import { stage } from './_shared-stage.ts'
import { NEEDS, PATIENT_FLAGS, test as it } from './_stage.ts'
import { cliMain, inNamespace, testnetEnvironment } from './process.ts'

function project() {
  const dir = stage.folder('print("first")')
  const output = stage.output()
  const flags = ['--ray', 'none', '--cpus', '1', '--memory', '500MB', '--output', output, ...PATIENT_FLAGS]
  const dev = async (...args: string[]) => await stage.start(stage.requester, ['dev', ...args], dir).ended
  const save = (name: string, text: string): void => writeFileSync(join(dir, name), text)
  return { dir, output, flags, dev, save }
}

it(`${NEEDS} a session follows edits, and outlives a restart of the node and the loss of its provider`, async (t) => {
  t.timeout(6 * TIMEOUT_MS)
  const { requester, testnet } = stage
  const { dir, output, flags, dev, save } = project()
  const first = stage.start(requester, ['dev', '--json', ...flags], dir)
  await first.waitFor('stderr', /packed/)
  save('main.py', 'print("while starting")')
  const second = await dev('--json', ...flags)
  const { job } = JSON.parse((await first.ended).stdout) as { job: string }
  t.like(JSON.parse(second.stdout), { job, state: 'synced' })
  t.like(await dev('--', 'sh', '-c', 'python main.py; echo kept > remote; exit 7'), {
    code: 7,
    stdout: 'while starting\n'
  })
  t.regex((await dev('--gpus', '1')).stderr, /was not started with this --gpus/)

  // An ignore file that cannot be read makes the sync fail.
  save('.swarmignore', 'a\0')
  t.like(await dev('--', 'echo', 'stale'), { code: 125, stdout: '' })
  rmSync(join(dir, '.swarmignore'))

  const typing = inTerminal([
    ['dev@', 'X=$((6*7)); echo waits-$X; until [ -e offline ]; do sleep 0.1; done; cat offline\n'],
    ['saved offline', 'exit $X\n']
  ])
  const [file = '', ...args] = inNamespace(requester.namespace, [...typing, process.execPath, cliMain, 'dev'])
  const env = testnetEnvironment(requester.env)
  const shell = new Running(spawn(file, args, { cwd: dir, env, stdio: ['ignore', 'pipe', 'pipe'] }))
  await shell.waitFor('stdout', /waits-42/)
  await testnet.stop(requester)
  save('offline', 'saved offline')
  await testnet.start(requester)
  t.is((await shell.ended).code, 42, shell.stdout)

  await stage.event(
    requester,
    (each) => each.job === job && each.event === 'storage:copied' && Number(each['files']) > 2,
    'a backup'
  )
  await testnet.kill(stage.byPeer((await stage.view(requester, job)).members[0]?.peer))
  save('main.py', 'print("elsewhere")')
  const resumed = await dev('--', 'sh', '-c', 'python main.py; cat remote')
  t.is(resumed.stdout, 'elsewhere\nkept\n', resumed.stderr)
  t.false(existsSync(join(dir, 'remote')))
  t.is((await dev('pull')).stdout, 'remote\n')
  t.is(readFileSync(join(dir, 'remote'), 'utf8'), 'kept\n')

  t.is((await dev('stop')).code, 0)
  const results = readdirSync(join(output, (await stage.view(requester, job)).members[0]?.name ?? ''))
  t.deepEqual([results.includes('remote'), results.includes('main.py')], [true, false])
})

it(`${NEEDS} a session ends when it is idle, but not while a program runs`, async (t) => {
  t.timeout(3 * TIMEOUT_MS)
  const { output, flags, dev } = project()
  const training = 'trap "" HUP; (sleep 20; echo done > model) > /dev/null 2>&1 & printf $SWARM_JOB'
  const { stdout: job, stderr, code } = await dev(...flags, '--idle', '10s', '--', 'sh', '-c', training)
  t.is(code, 0, stderr)
  t.is((await stage.swarm(stage.requester, 'job', 'wait', job)).code, 0)
  const { members } = await stage.view(stage.requester, job)
  t.is(readFileSync(join(output, members[0]?.name ?? '', 'model'), 'utf8'), 'done\n')
  t.regex((await dev('status')).stdout, /has ended \(it was idle\)/)
})

it(`${NEEDS} a session shows the output of its setup script, and does not prevent its reuse`, async (t) => {
  t.timeout(3 * TIMEOUT_MS)
  const { flags, dev } = project()
  const { stdout, stderr } = await dev(...flags, '--setup', 'sleep 8; echo $((6*7)) | tee made', '--', 'cat', 'made')
  t.is(stdout, '42\n', stderr)
  t.regex(stderr, /^42$[^]*kept for reuse/m)
  t.is((await dev('stop')).code, 0)
})

it(`${NEEDS} local edits leave the files of a volume alone`, async (t) => {
  t.timeout(3 * TIMEOUT_MS)
  const { dir, flags, dev, save } = project()
  t.like(await dev(...flags, '--volume', 'tokens:./tokens', '--', 'sh', '-c', 'echo all > tokens/a'), { code: 0 })
  mkdirSync(join(dir, 'tokens'))
  save('tokens/a', 'sample')
  t.regex((await dev('--', 'true')).stderr, /tokens\/a \(it lies in a volume/)
  save('.swarmignore', 'tokens')
  t.like(await dev('--', 'sh', '-c', 'ls tokens; cat tokens/a'), { code: 0, stdout: 'a\nall\n' })
  t.is((await dev('stop')).code, 0)
})
