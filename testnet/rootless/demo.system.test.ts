/** The demo and `swarm-testnet` where network namespaces are not allowed. */
import { existsSync, globSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { NEEDS, siteOf, test } from './_test.ts'
import { output, run } from './command.ts'
import type { TestMachine } from './machine.ts'

const demo = (machine: TestMachine, ...flags: string[]) =>
  run(machine.command(['sh', '-c', 'node "$(dirname "$(command -v swarm)")/bootstrap.mjs" demo "$@"', 'sh', ...flags]))

for (const [place, sandbox] of [
  ['user', 'user namespaces'],
  ['container', 'process']
] as const) {
  test(`${NEEDS} the demo trains on two providers: ${place}`, async (t) => {
    t.timeout(900_000)
    const machine = await siteOf(t)[place]('newcomer', { homeName: 'my home' })
    const { code, stderr } = await demo(machine)
    t.is(code, 0, stderr)
    t.regex(stderr, new RegExp(`Sandbox: ${sandbox}.*NAT and WireGuard are not shown`))
    const [history = ''] = globSync(join(machine.place.project, 'demo-output/*/history.json'))
    const { loss, providers } = JSON.parse(readFileSync(history, 'utf8'))
    t.is(new Set(providers).size, 2)
    // Zero weights predict 0.5, and the README has the last loss.
    t.deepEqual([loss[0].toFixed(4), loss.at(-1).toFixed(4)], [Math.LN2.toFixed(4), '0.4406'])
    t.false(existsSync(join(machine.place.home, '.local/share/swarm/demo')))
  })
}

test(`${NEEDS} a testnet on loopback needs consent, and refuses by name what needs namespaces`, async (t) => {
  t.timeout(900_000)
  const machine = await siteOf(t).user('newcomer')
  const argv = (line: string) => machine.command(['swarm-testnet', ...line.split(' ')])
  const refuses = async (running: ReturnType<typeof run>, reason: RegExp) => {
    const { code, stderr } = await running
    t.not(code, 0)
    t.regex(stderr, reason)
  }
  const dir = join(machine.place.home, '.local/share/swarm/testnet')
  t.teardown(async () => await run(argv('down')))

  await refuses(run(argv('up')), /add --sandbox auto/)
  await refuses(demo(machine, '--keep'), /add --sandbox auto/)
  await refuses(run(argv('up --sandbox auto --homes 2 --delay 5')), /--homes, --delay cannot work/)
  t.false(existsSync(dir))

  await output(argv('up --sandbox process --peers 1'))
  const { nodes } = JSON.parse(await output(argv('status --json')))
  const sockets = (await output(['ss', '-Htulpn']))
    .split('\n')
    .filter((line) => line.includes(`pid=${nodes[0].status.pid},`))
  const [, port] = /^tcp.* 127\.0\.0\.1:(\d+) /m.exec(sockets.join('\n')) ?? []
  t.regex(sockets.join('\n'), new RegExp(`^udp.* 127\\.0\\.0\\.1:${port} `, 'm'))
  await refuses(run(argv('cut 0')), /`cut` needs network namespaces/)
  t.is((await run(argv('exec requester no-such-program'))).code, 127)
  await output(argv('kill 0'))
  await output(argv('start 0'))
  t.regex(await output(argv('exec requester swarm run --yes --wait 2m -- expr 6 * 7')), /\b42\b/)
  await output(argv('kill 0'))
  await output(argv('down'))
  t.false(existsSync(dir))
})
