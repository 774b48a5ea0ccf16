import test from 'ava'
import { jobName, probeTcp, Member, ownerName, tempFolder, Underlay, whyNot } from '../_lab.ts'
import { run, runIn } from '../host/command.ts'
import { namesOf } from '../names.ts'
import { generateWireguardKeys } from '../../../network/wireguard/keys.ts'

const reason = await whyNot()
const it = reason === '' ? test : test.skip
const NEEDS = `[needs root, wireguard, nftables${reason === '' ? '' : `: ${reason}`}]`

const PUBLIC = '203.0.113.10'
/** A firewall like those of Docker and ufw. */
const FIREWALL = `table ip filter {
  chain INPUT {
    type filter hook input priority 0; policy drop;
    ct state related,established accept
  }
  chain FORWARD {
    type filter hook forward priority 0; policy drop;
    iifname "docker0" accept
  }
}
`

it(`${NEEDS} if the host's firewall drops what jobs send, egressMissing lists the missing rules, and they are sufficient`, async (t) => {
  const [world, state, owner, name] = [await Underlay.create(2), tempFolder(), ownerName('f'), jobName()]
  const host = new Member({ owner, stateDir: state.path, namespacePath: world.path(0) })
  t.teardown(async () => {
    await host.call('sweep', [])
    await host.end()
    await world.remove()
    state.remove()
  })
  await run(['ip', '-n', world.hosts[1] ?? '', 'addr', 'add', `${PUBLIC}/32`, 'dev', 'eth0'])
  t.is(await host.call('egressMissing'), undefined)
  await runIn(world.path(0), ['nft', '-f', '-'], FIREWALL)
  const missing = String(await host.call('egressMissing'))
  t.regex(missing, /this host's firewall drops/)

  await host.call('createNetwork', { name, privateKey: generateWireguardKeys().privateKey, listenPort: 20_000 })
  await host.call('openEgress', name)
  const { namespacePath } = namesOf(owner, name, state.path)
  t.is(await probeTcp(namespacePath, PUBLIC, 9, 1), 'silent')
  const rules = missing.slice(missing.indexOf('nft insert'))
  t.is(rules.split('; ').length, 3)
  await runIn(world.path(0), ['sh', '-c', rules])
  t.is(await host.call('egressMissing'), undefined)
  t.is(await probeTcp(namespacePath, PUBLIC), 'refused', 'packets go both ways')
})
