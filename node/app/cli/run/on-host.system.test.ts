/** `swarm --on` through real ssh. The host's mount namespace hides the laptop's project. */
import { execFileSync } from 'node:child_process'
import { existsSync, globSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import test, { type ExecutionContext } from 'ava'
import { hasPrivilege } from '../../../machine/privileged/capabilities.ts'
import { MAIN, makePlace, start } from '../_harness.ts'

const SSHD = '/usr/sbin/sshd'
const withSshd = hasPrivilege() && existsSync(SSHD) ? test.serial : test.serial.skip
const SMALL = ['--ray', 'none', '--cpus', '1', '--memory', '300MB']
const OFFLINE = {
  SWARM_NETWORK: 'on-host',
  SWARM_MDNS: 'false',
  SWARM_MAP_PORTS: 'false',
  SWARM_PUBLIC_DHT: 'false',
  SWARM_MODEL_HUB: 'none',
  SWARM_LISTEN: '/ip4/127.0.0.1/tcp/0'
}

function write(folder: string, files: Record<string, string>): void {
  for (const [name, text] of Object.entries(files)) {
    mkdirSync(dirname(join(folder, name)), { recursive: true })
    writeFileSync(join(folder, name), text, { mode: 0o755 })
  }
}

function laptopAndHost(t: ExecutionContext) {
  t.timeout(300_000)
  const { dir, workDir, env: own } = makePlace(t)
  const hostSettings = {
    ...OFFLINE,
    SWARM_DATA_DIR: `${dir}/host`,
    SWARM_NAME: 'lab',
    SWARM_CPUS: '2',
    SWARM_MEMORY_MIB: '2000',
    SWARM_MESH_PORTS: '53720-53739'
  }
  const variables = Object.entries(hostSettings).map((pair) => pair.join('='))
  execFileSync('ssh-keygen', ['-q', '-N', '', '-t', 'ed25519', '-f', `${dir}/key`])
  mkdirSync('/run/sshd', { recursive: true })
  write(dir, {
    sshd_config: `HostKey ${dir}/key\nAuthorizedKeysFile ${dir}/key.pub\nStrictModes no\nUsePAM yes\nForceCommand ${dir}/session\n`,
    ssh_config: `ProxyCommand ${SSHD} -i -f ${dir}/sshd_config\nIdentityFile ${dir}/key\nUserKnownHostsFile ${dir}/known\nStrictHostKeyChecking accept-new\n`,
    session: `#!/bin/sh\nprintf 'a noisy rc file'\nPATH=${dir}/host-bin:$PATH exec sh -c "$SSH_ORIGINAL_COMMAND"\n`,
    'bin/ssh': `#!/bin/sh\necho $$ >${dir}/ssh.pid\nexec /usr/bin/ssh -F ${dir}/ssh_config "$@"\n`,
    'host-bin/swarm': `#!/bin/sh\nexec unshare --mount sh -c 'mount -t tmpfs none ${workDir} && exec "$@"' sh env ${variables.join(' ')} '${process.execPath}' -- '${MAIN}' "$@"\n`
  })
  const env: Record<string, string> = {
    ...own,
    ...OFFLINE,
    XDG_STATE_HOME: `${dir}/state`,
    PATH: `${dir}/bin:${own['PATH']}`,
    SWARM_ON: 'lab',
    TOKEN: 'of the laptop'
  }
  const begin = (...args: string[]) => start(args, { cwd: workDir, env })
  const run = async (code: number, ...args: string[]) => {
    const ended = await begin(...args).ended
    t.is(ended.code, code, ended.stderr)
    return ended
  }
  const startHost = (): void => {
    t.teardown(async () => {
      await begin('stop').ended
      execFileSync(`${dir}/host-bin/swarm`, ['stop', '--force'], { stdio: 'pipe' })
    })
    execFileSync(`${dir}/host-bin/swarm`, ['start', '--detach'], { stdio: 'pipe' })
  }
  const read = (pattern: string): string[] => globSync(join(workDir, pattern)).map((file) => readFileSync(file, 'utf8'))
  return { dir, workDir, env, begin, run, startHost, read }
}

withSshd("a job gets the laptop's stdin [needs root, sshd]", async (t) => {
  const { workDir, env, startHost } = laptopAndHost(t)
  startHost()
  const args = ['run', '--quiet', ...SMALL, '--', 'wc', '-c']
  t.like(await start(args, { cwd: workDir, env, input: 'x'.repeat(9e6) }).ended, { code: 0, stdout: '9000000\n' })
})

withSshd(
  'a job gets the files, variables and rules of the laptop, and outlives the link [needs root, sshd]',
  async (t) => {
    const { dir, workDir, begin, run, startHost, read } = laptopAndHost(t)
    startHost()
    write(workDir, {
      '.gitignore': '*.bin\nset/\n',
      '.env': 'KEY=private',
      'tracked.bin': 'tracked\n',
      'ignored.bin': 'ignored\n',
      'set/rows': 'rows\n',
      'job.sh': '{ cat *.bin "$SWARM_DATA/set/rows"; echo "$TOKEN $1"; } >seen; exit 3'
    })
    execFileSync('sh', ['-c', 'git init -q && git add -f tracked.bin'], { cwd: workDir })
    const text = `$(id) 'a' "b";`
    const flags = ['--no-strict', '--no-in-place', '-e', 'TOKEN', '--data', 'set=set']
    await run(3, 'run', ...SMALL, ...flags, '--', 'sh', 'job.sh', text)
    t.deepEqual(read('swarm-results/*/lab/seen'), [`tracked\nrows\nof the laptop ${text}\n`])
    write(workDir, { 'set/rows': 'more rows\n' })
    const again = await run(0, 'job', 'again', 'job', '--dry-run')
    t.regex(again.stderr, /the dataset set has changed/)
    t.notRegex(again.stderr, /work has changed|compared/)

    const waiting = begin(
      'run',
      ...SMALL,
      '--name',
      'long',
      '--',
      'sh',
      '-c',
      'echo ready; until [ -e go ]; do sleep 0.1; done; echo late >file'
    )
    await waiting.printed('stdout', /ready/)
    process.kill(Number(readFileSync(`${dir}/ssh.pid`, 'utf8')))
    const lost = await waiting.ended
    t.is(lost.code, 120)
    t.regex(lost.stderr, /uploading 0 of 4 files.*follow it: swarm --on lab job wait j-/s)
    await run(0, 'exec', 'long', '--', 'true')
    await begin('exec', 'long', '--', 'touch', 'go').ended
    await run(0, 'job', 'wait', 'long')
    await run(0, 'job', 'result', 'long', '-o', '../copy')
    t.deepEqual([...read('swarm-results/long-*/lab/file'), ...read('../copy/lab/file')], ['late\n', 'late\n'])
    t.is(globSync(`${dir}/host-remote/*snapshots/*`).length, 3, 'two projects and a dataset stay, for a re-run')
    rmSync(`${dir}/copy/lab`, { recursive: true })
    write(dir, { 'copy/lab': 'in the way' })
    await run(125, 'job', 'result', 'long', '-o', '../copy')

    rmSync(`${dir}/host-remote/results`, { recursive: true })
    await run(0, 'job', 'result', 'long')
    rmSync(`${workDir}/swarm-results`, { recursive: true })
    t.regex((await run(125, 'job', 'result', 'long')).stderr, /neither here nor on lab/)

    await run(0, 'only', 'mine')
    const { stdout } = await run(0, 'run', '--json', ...SMALL, '--', 'true')
    t.regex(stdout, /"restrictedBy":\["--only mine"\]/)
    write(workDir, { 'patients.csv': 'text\nprivate' })
    await run(0, 'data', 'add', 'patients', 'patients.csv', '--only', 'mine')
    t.regex((await run(2, 'run', ...SMALL, '--', 'true')).stderr, /restricts .*patients\.csv/)
    t.regex((await run(2, 'finetune', 'hf:a/b', 'patients.csv')).stderr, /restricts .*patients\.csv/)
    t.notRegex(read('../host-remote/cache/*').join(), /private|ignored/)
  }
)

withSshd("a job gets the laptop's local environment, with its editable installs [needs root, sshd]", async (t) => {
  const { dir, workDir, env, run, startHost, read } = laptopAndHost(t)
  startHost()
  write(dir, {
    'kit/kit.py': 'import humanize\nsize = humanize.__version__',
    'kit/pyproject.toml': '[project]\nname = "kit"\nversion = "1"\ndependencies = ["humanize"]'
  })
  write(workDir, { 'main.py': 'import kit\nopen("seen", "w").write(kit.size)' })
  execFileSync('python3', ['-m', 'venv', '--without-pip', '.venv'], { cwd: workDir })
  const install = ['-m', 'pip', '--python', '.venv', 'install', '-q', 'humanize==4.9.0', '-e', `${dir}/kit`]
  execFileSync('python3', install, { cwd: workDir })
  const { stderr } = await run(1, 'run', ...SMALL, '--', 'python', 'main.py')
  t.regex(stderr, /the program needs kit, and it was not installed from a package index/)
  t.regex(stderr, /→ if the program runs in \.venv, add `--requirements local`/)
  await run(0, 'run', ...SMALL, '--requirements', 'local', '--', 'python', 'main.py')
  t.deepEqual(read('swarm-results/*/lab/seen'), ['4.9.0'])
  write(workDir, { '.python-version': '3.8' })
  const otherPython = ['run', ...SMALL, '--ignore-local', '--', 'python', '-c', 'pass']
  t.regex((await run(122, ...otherPython)).stderr, /instead of python==3\.8/)
  env['SWARM_STRICT'] = 'false'
  await run(0, ...otherPython)
})

withSshd('a pipeline, a study and a map are collected later [needs root, sshd]', async (t) => {
  const { dir, workDir, begin, run, startHost, read } = laptopAndHost(t)
  startHost()
  write(workDir, {
    '.gitignore': 'in/\n',
    'in/a': 'a\n',
    'in/b': 'b\n',
    'step.sh': 'echo first >first',
    'steps.yaml': 'steps: {one: {command: sh step.sh}}',
    'trial.py': 'from swarm import trial\ntrial.report(1, loss=0.125)',
    'study.yaml':
      'name: rates\njob: {command: python trial.py, ray: none, cpus: 1, memory: 300MB}\nspace: {rate: {type: log, min: 0.1, max: 1}}\nsearcher: {name: random}\nmetric: loss\ntrials: 1'
  })
  t.regex((await run(2, 'run', 'steps.yaml', '--data-dir', '../other')).stderr, /cannot follow a file/)
  t.regex((await run(2, 'map', 'in/a', '--api-socket', '../other.sock', '--', 'cat', '{}')).stderr, /two nodes/)
  await run(0, 'run', '--detach', ...SMALL, 'steps.yaml')
  t.notRegex((await run(0, 'tune', '--detach', 'study.yaml')).stderr, /awake/)
  write(workDir, { 'step.sh': 'echo second >second' })
  await run(0, 'pipeline', 'watch', 'steps')
  t.deepEqual(read('swarm-results/steps/one/lab/*'), ['first\n'])
  await run(0, 'tune', 'watch', 'rates')
  t.regex(read('swarm-results/rates-*/best.json').join(), /0\.125/)
  t.notRegex((await run(0, 'run', ...SMALL, 'steps.yaml')).stderr, /no step has changed/)
  write(workDir, { 'step.sh': 'echo second >second' })
  t.regex((await run(0, 'run', ...SMALL, 'steps.yaml')).stderr, /no step has changed; `swarm .*pipeline remove steps`/)
  t.deepEqual(read('swarm-results/steps/one/lab/*'), ['second\n'])
  await run(0, 'map', '--detach', '--name', 'each', '--memory', '300MB', 'in/*', '--', 'cat', '{}')
  t.is((await run(0, 'map', 'watch', 'each')).stdout, 'a\nb\n')

  await run(0, 'map', '--detach', '--name', 'slow', '--memory', '300MB', '600..601', '--', 'sleep', '{}')
  const watching = begin('map', 'watch', 'slow')
  await watching.printed('stderr', /the results are still on lab/)
  execFileSync(`${dir}/host-bin/swarm`, ['stop', '--force'], { stdio: 'pipe' })
  t.regex((await watching.ended).stderr, /the node on lab has stopped.*swarm --on lab map watch slow/s)
  await run(0, 'map', 'stop', 'slow')
})

withSshd('other commands, and hosts without a working Swarm, are refused by name [needs root, sshd]', async (t) => {
  const { dir, run } = laptopAndHost(t)
  t.regex((await run(2, '--on', 'lab', 'stop')).stderr, /--on does not apply to `swarm stop`/)
  t.regex((await run(2, 'dev', 'list')).stderr, /SWARM_ON does not apply/)
  t.regex((await run(2, '--on=-V', 'ps')).stderr, /'-V' is not a host/)
  t.false(existsSync(`${dir}/ssh.pid`))
  write(dir, { 'host/host/machine': 'login7' })
  t.regex((await run(120, '--on', 'root@lab', 'ps')).stderr, /use --on root@login7/)
  write(dir, { 'host-bin/swarm': '#!/bin/sh\nexit 2' })
  t.regex((await run(120, 'ps')).stderr, /Swarm failed on lab with exit code 2/)
  write(dir, { 'host-bin/swarm': '#!/bin/sh\nexec no-such-program' })
  t.regex((await run(120, 'ps')).stderr, /Swarm is not installed on lab/)
})

withSshd("a result is applied to the laptop's paths [needs root, sshd]", async (t) => {
  const { workDir, run, startHost, read } = laptopAndHost(t)
  startHost()
  await run(0, 'run', ...SMALL, '--', 'pwd >where')
  t.deepEqual(read('where'), [`${workDir}\n`])
  await run(0, 'run', ...SMALL, '--name', 'kept', '--result', 'provider', '--', 'echo new >model')
  await run(0, 'job', 'apply', 'kept')
  t.deepEqual(read('model'), ['new\n'])
})
