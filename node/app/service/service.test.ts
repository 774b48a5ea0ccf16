import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import test, { type ExecutionContext } from 'ava'
import type { ServiceOptions } from './files.ts'
import { type OperatingSystem, Service } from './manager.ts'

const OPTIONS: ServiceOptions = {
  swarm: '/opt/my swarm/swarm',
  dataDir: '/srv/100%/"node"',
  env: { HOME: '/root', SWARM_DATA_DIR: '/srv/100%/"node"' },
  deadlineMs: 60_000
}

/** An operating system that records commands instead of running them. */
function fakeOs(t: ExecutionContext, change: Partial<OperatingSystem> = {}) {
  const home = mkdtempSync(join(tmpdir(), 'swarm-service-'))
  t.teardown(() => rmSync(home, { recursive: true, force: true }))
  const ran: string[] = []
  const os: OperatingSystem = {
    platform: 'linux',
    uid: 0,
    home,
    systemUnits: join(home, 'system'),
    needrestartDir: join(home, 'needrestart'),
    hasSystemd: () => true,
    run: async (file, args) => {
      ran.push([file, ...args].join(' '))
      return ''
    },
    ...change
  }
  return { os, ran }
}

test('a service can be installed twice and removed twice', async (t) => {
  const { os, ran } = fakeOs(t)
  const service = new Service('/srv/node', os)
  await service.install(OPTIONS, true)
  t.true(service.isCurrent(OPTIONS))
  await service.install({ ...OPTIONS, deadlineMs: 1000 }, false)
  t.false(service.isCurrent(OPTIONS))
  const { name } = service
  t.deepEqual(
    ran,
    ['daemon-reload', `enable ${name}`, `start ${name}`, 'daemon-reload', `enable ${name}`].map(
      (words) => `systemctl ${words}`
    )
  )
  t.like(await service.state(), { installed: true, enabled: true, running: true })
  t.true(await service.remove())
  t.false(existsSync(service.file))
  t.false(await service.remove())
  t.like(await service.state(), { installed: false, enabled: false, running: false })
})

test("root's unit has its own cgroups and starts after firewalls", async (t) => {
  const service = new Service('/srv/node', fakeOs(t).os)
  await service.install(OPTIONS, false)
  const text = readFileSync(service.file, 'utf8')
  t.regex(text, /^Delegate=yes$/m)
  t.regex(text, /^After=.* docker\.service .* ufw\.service$/m)
})

test('each data folder has a service of its own', (t) => {
  const { os } = fakeOs(t)
  t.not(new Service('/srv/a', os).file, new Service('/srv/b', os).file)
})

test("a user without root gets a service of the user's own, which starts without a login", async (t) => {
  const { os, ran } = fakeOs(t, { uid: 1000 })
  const service = new Service('/srv/node', os)
  await service.install(OPTIONS, true)
  t.true(service.file.startsWith(join(os.home, '.config/systemd/user/')))
  t.regex(readFileSync(service.file, 'utf8'), /WantedBy=default\.target/)
  t.true(ran.includes('loginctl enable-linger'))
  t.true(ran.includes(`systemctl --user start ${service.name}`))
})

test('needrestart spares a system service until it is removed', async (t) => {
  const { os } = fakeOs(t)
  const first = new Service('/srv/a', os)
  const second = new Service('/srv/b', os)
  const exclusionOf = ({ name }: Service): string => join(os.needrestartDir, 'conf.d', `${name}.conf`)
  for (const service of [first, second]) await service.install(OPTIONS, false)
  t.true(readFileSync(exclusionOf(first), 'utf8').endsWith(`{override_rc}{qr(^${first.name}\\.service$)} = 0;\n`))
  await first.remove()
  t.deepEqual([first, second].map(exclusionOf).map(existsSync), [false, true])
  await second.remove()
  t.false(existsSync(os.needrestartDir))
})

test('needrestart spares a service until it has stopped', async (t) => {
  const { os } = fakeOs(t)
  await new Service('/srv/node', os).install(OPTIONS, true)
  const run = async (): Promise<string> => await Promise.reject(new Error('interrupted'))
  await t.throwsAsync(new Service('/srv/node', { ...os, run }).remove())
  t.true(existsSync(os.needrestartDir))
})

test("installing a service again keeps the owner's edit of the needrestart exclusion", async (t) => {
  const { os } = fakeOs(t)
  const service = new Service('/srv/node', os)
  const exclusion = join(os.needrestartDir, 'conf.d', `${service.name}.conf`)
  await service.install(OPTIONS, false)
  writeFileSync(exclusion, '# edited')
  await service.install(OPTIONS, false)
  t.is(readFileSync(exclusion, 'utf8'), '# edited')
})

for (const [title, linger, otherUnit, isDisabled] of [
  ['ends the lingering that Swarm enabled', 'no', 'default.target.wants', true],
  ['keeps lingering that was enabled before', 'yes', 'default.target.wants', false],
  ['keeps lingering for another service', 'no', 'default.target.wants/syncthing.service', false],
  ['keeps lingering for a timer', 'no', 'timers.target.wants/backup.timer', false]
] as const)
  test(`removing a user's service ${title}`, async (t) => {
    const ran: string[] = []
    const run = async (_file: string, args: string[]): Promise<string> => {
      ran.push(args.join(' '))
      return `Linger=${ran.includes('enable-linger') ? 'yes' : linger}`
    }
    const { os } = fakeOs(t, { uid: 1000, run })
    const service = new Service('/srv/node', os)
    await service.install(OPTIONS, true)
    await service.install(OPTIONS, true)
    t.false(existsSync(os.needrestartDir))
    mkdirSync(join(service.file, '..', otherUnit), { recursive: true })
    await service.remove()
    t.is(ran.includes('disable-linger'), isDisabled)
  })

test('without systemd nothing is written, and the error says what to do instead', async (t) => {
  const { os } = fakeOs(t, { hasSystemd: () => false })
  const service = new Service('/srv/node', os)
  const error = await t.throwsAsync<Error & { hint: string }>(service.install(OPTIONS, true))
  t.regex(error?.hint ?? '', /start --detach.*@reboot/)
  t.false(existsSync(service.file))
})

test('on macOS the service is an agent of launchd, whose texts are escaped', async (t) => {
  const ran: string[] = []
  const run = async (file: string, args: string[]): Promise<string> => {
    if (args[0] !== 'print') ran.push([file, ...args].join(' '))
    else if (!ran.some((words) => words.includes('bootstrap'))) throw new Error('Could not find service')
    return ''
  }
  const { os } = fakeOs(t, { platform: 'darwin', uid: 501, run })
  const service = new Service('/srv/node', os)
  const options = { ...OPTIONS, env: { HOME: '/Users/a&b' } }
  await service.install(options, true)
  await service.install(options, true)
  const text = readFileSync(service.file, 'utf8')
  t.regex(text, /<key>HOME<\/key><string>\/Users\/a&amp;b<\/string>/)
  t.regex(service.caveat ?? '', /Local Network/)
  t.regex(text, /<key>SuccessfulExit<\/key><false\/>/)
  t.deepEqual(ran, [
    `launchctl enable gui/501/${service.name}`,
    `launchctl bootstrap gui/501 ${service.file}`,
    `launchctl enable gui/501/${service.name}`,
    `launchctl kickstart gui/501/${service.name}`
  ])
})
