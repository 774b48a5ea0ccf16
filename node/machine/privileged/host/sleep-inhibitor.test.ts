import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import test, { type ExecutionContext } from 'ava'
import { SleepInhibitor } from './sleep-inhibitor.ts'
import { until } from './wait.ts'

/** Like systemd-inhibit, it holds a lock (a file) while its command runs. */
const HOLD = 'echo "$@" >> calls; shift 4; touch lock; "$@"; rm lock'

function fakeProgram(t: ExecutionContext, script: string) {
  const dir = mkdtempSync(join(tmpdir(), 'swarm-inhibit-'))
  t.teardown(() => rmSync(dir, { recursive: true, force: true }))
  const program = join(dir, 'systemd-inhibit')
  writeFileSync(program, `#!/bin/sh\ncd ${dir}\n${script}\n`, { mode: 0o755 })
  const isHeld = (): boolean => existsSync(join(dir, 'lock'))
  return { program, isHeld, calls: () => readFileSync(join(dir, 'calls'), 'utf8') }
}

test('one lock names Swarm, blocks only sleep, and can be taken again after its release', async (t) => {
  const { program, isHeld, calls } = fakeProgram(t, HOLD)
  const inhibitor = new SleepInhibitor(() => program)
  for (const round of [1, 2]) {
    t.deepEqual(await Promise.all([inhibitor.set(true), inhibitor.set(true)]), [undefined, undefined])
    t.true(isHeld())
    t.is(calls().match(/^--mode=block-weak --what=sleep --who=Swarm /gm)?.length, round)
    await inhibitor.set(false)
    await until(() => !isHeld(), 30_000)
    t.false(isHeld())
  }
})

test('an older systemd gets the mode that it knows', async (t) => {
  const refusal = 'echo "Failed to inhibit: Invalid mode specification block-weak" >&2; exit 1'
  const { program, isHeld } = fakeProgram(t, `[ "$1" = --mode=block ] || { ${refusal}; }; ${HOLD}`)
  const inhibitor = new SleepInhibitor(() => program)
  t.is(await inhibitor.set(true), undefined)
  t.true(isHeld())
  await inhibitor.set(false)
  await until(() => !isHeld(), 30_000)
  t.false(isHeld())
})

test('the lock is released when its owner is killed', async (t) => {
  const { program, isHeld } = fakeProgram(t, HOLD)
  const script = `import { SleepInhibitor } from '${import.meta.resolve('./sleep-inhibitor.ts')}'
    console.log(await new SleepInhibitor(() => '${program}').set(true))`
  const owner = spawn(process.execPath, ['--input-type=module', '--eval', script])
  t.teardown(() => owner.kill('SIGKILL'))
  await once(owner.stdout, 'data')
  t.true(isHeld())
  owner.kill('SIGKILL')
  await until(() => !isHeld(), 30_000)
  t.false(isHeld())
})

for (const [message, isProblem] of [
  ['Failed to inhibit: Access denied', true],
  ['Failed to connect to bus: No such file or directory', false],
  ['Failed to connect to system scope bus via local transport: No such file or directory', false],
  ['Failed to inhibit: Unit dbus-org.freedesktop.login1.service not found.', false]
] as const)
  test(`"${message}" is ${isProblem ? 'reported' : 'a machine without logind'}`, async (t) => {
    const { program } = fakeProgram(t, `echo '${message}' >&2; exit 1`)
    t.is(await new SleepInhibitor(() => program).set(true), isProblem ? message : undefined)
  })

test('a machine without systemd has no problem', async (t) => {
  t.is(await new SleepInhibitor(() => undefined).set(true), undefined)
})
