/** Real firewalls, each in a network namespace that stands for a host, and with an /etc of its own. */
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import test, { type ExecutionContext } from 'ava'
import { jobName, probeTcp, Member, ownerName, tempFolder, Underlay, unavailableReason } from '../_lab.ts'
import { findTool, run, runIn } from '../host/command.ts'
import { namesOf } from '../names.ts'
import { generateWireguardKeys } from '../../../network/wireguard/keys.ts'

const reason = await unavailableReason()
const it = (...tools: string[]) => (reason === '' && tools.every((name) => findTool(name)) ? test : test.skip)
const NEEDS = `needs root, wireguard, nftables${reason === '' ? '' : `: ${reason}`}`

const PUBLIC = '203.0.113.10'

/** A host whose neighbor stands for the internet. */
async function makeHost(t: ExecutionContext, letter: string) {
  const world = await Underlay.create(2)
  const state = tempFolder()
  const owner = ownerName(letter)
  const host = new Member({ owner, stateDir: join(state.path, 'host'), namespacePath: world.path(0) })
  t.teardown(async () => {
    await host.call('sweep', [])
    await host.end()
    await world.remove()
    state.remove()
  })
  await run(['ip', '-n', world.hosts[1] ?? '', 'addr', 'add', `${PUBLIC}/32`, 'dev', 'eth0'])
  const etc = join(state.path, 'etc')
  const work = join(state.path, 'work')
  for (const folder of [etc, work]) mkdirSync(folder)
  const prelude = `set -e; mount -t overlay -o lowerdir=/etc,upperdir=${etc},workdir=${work} none /etc; sudo() { "$@"; }`
  const sh = (script: string): Promise<string> =>
    runIn(world.path(0), ['unshare', '--mount', 'sh', '-c', `${prelude}\n${script}`])
  const missing = async (): Promise<string> => ((await host.call('egressMissing')) as string | null) ?? ''
  const fix = async (): Promise<string> => (await missing()).split('to allow them: ')[1] ?? 'false'
  /** Connects a job, and resolves with its namespace. */
  const connect = async (): Promise<string> => {
    const name = jobName()
    await host.call('createNetwork', { name, privateKey: generateWireguardKeys().privateKey, listenPort: 20_000 })
    await host.call('openEgress', name).catch(async (error: Error) => {
      await host.call('destroy', name)
      throw error
    })
    return namesOf(owner, name, state.path).namespacePath
  }
  return { sh, missing, fix, connect, etc }
}

it('ufw')(`[${NEEDS}, ufw] ufw is noticed when it is switched on and off, and its own rules count`, async (t) => {
  const { sh, missing, fix, connect } = await makeHost(t, 'u')
  t.is(await missing(), '')
  // By default ufw also sets kernel parameters and loads modules, which are not the namespace's own.
  await sh(`sed -i '/^IPT_SYSCTL=/d; /^IPT_MODULES=/d; s/^IPV6=.*/IPV6=no/' /etc/default/ufw; ufw --force enable`)
  await t.throwsAsync(connect(), { message: /drops their connections and their DNS queries$/ })
  await sh('ufw disable')
  t.is(await missing(), '')
  await sh('ufw --force enable')
  const commands = await fix()
  t.regex(commands, /^sudo ufw /)
  // A reload builds the rules from ufw's files, as a boot does.
  await sh(`${commands}; ufw reload`)
  t.is(await probeTcp(await connect(), PUBLIC), 'refused', 'packets go both ways')
})

for (const [letter, iptables] of Object.entries({ d: 'iptables-nft', l: 'iptables-legacy' }))
  it(iptables)(
    `[${NEEDS}, ${iptables}] rules in DOCKER-USER count, and Docker's service adds them again`,
    async (t) => {
      const { sh, missing, fix, connect, etc } = await makeHost(t, letter)
      await sh(`${iptables} -P FORWARD DROP; ${iptables} -N DOCKER-USER; ${iptables} -A FORWARD -j DOCKER-USER
      echo 1 > /proc/sys/net/ipv4/ip_forward`)
      const commands = await fix()
      await sh(`${iptables} -A DOCKER-USER -i swe+ -o eth0 -j ACCEPT`)
      t.regex(await missing(), /drops the answers to them;/)
      await sh(`${iptables} -A DOCKER-USER -i eth0 -o swe+ -m conntrack --ctstate ESTABLISHED -j ACCEPT`)
      t.is(await missing(), '')

      await sh(`${commands}; ${iptables} -F DOCKER-USER`)
      t.regex(await missing(), /drops their connections/)
      const unit = readFileSync(join(etc, 'systemd/system/docker.service.d/swarm.conf'), 'utf8')
      await sh(unit.replace('[Service]', '').replaceAll('ExecStartPost=-', ''))
      t.is(await probeTcp(await connect(), PUBLIC), 'refused')
    }
  )

/** Like firewalld, it accepts by policy and rejects by its last rule. */
const REJECTING = `table inet walls {
  chain inbound {
    type filter hook input priority 10; policy accept;
    ct state established,related accept
    reject
  }
  chain through {
    type filter hook forward priority 10; policy accept;
    ct state established,related accept
    reject with icmpx admin-prohibited
  }
}
`

it()(`[${NEEDS}] a firewall that rejects by its last rule is noticed, and the probe leaves nothing`, async (t) => {
  const { sh, missing, fix, connect, etc } = await makeHost(t, 'n')
  writeFileSync(join(etc, 'walls.nft'), REJECTING)
  await sh('nft -f /etc/walls.nft; nft add table ip swarm_p012345678')
  t.regex(await missing(), /drops their connections and their DNS queries/)
  t.is(await sh('nft list tables'), 'table inet walls\n')
  t.notRegex(await sh('ip link'), /: sw/)
  t.is(await sh('ip -4 neighbour'), '', 'nothing was sent towards the internet')
  await sh(await fix())
  t.is(await probeTcp(await connect(), PUBLIC), 'refused')
})

it()(`[${NEEDS}] a full-tunnel VPN is named while it is on, and a split tunnel changes nothing`, async (t) => {
  const { sh, missing, connect } = await makeHost(t, 'v')
  const named = /through tun0, as a full-tunnel VPN does.*turn the VPN off/
  await sh(`ip link add tun0 type veth peer name far; ip link set tun0 up; ip link set far up
    ip addr add 10.8.0.2/24 dev tun0; ip route add 100.64.0.0/10 dev tun0 table 52; ip rule add table 52`)
  t.is(await missing(), '', 'Tailscale without an exit node')

  await sh('ip route add 0.0.0.0/1 dev tun0; ip route add 128.0.0.0/1 dev tun0')
  t.regex(await missing(), named, 'OpenVPN')
  await t.throwsAsync(connect(), { message: /through tun0/ })
  await sh('ip route del 0.0.0.0/1; ip route del 128.0.0.0/1')
  t.is(await missing(), '')

  await sh(`ip route add default dev tun0 table 51820; ip rule add not fwmark 51820 table 51820
    ip rule add table main suppress_prefixlength 0`)
  t.regex(await missing(), named, 'policy routing')
  await sh(`nft 'add table ip wg-quick-tun0; add chain ip wg-quick-tun0 raw { type filter hook prerouting priority -300; }
    add rule ip wg-quick-tun0 raw iifname != "tun0" ip daddr 10.8.0.2 drop'`)
  t.regex(await missing(), named, 'wg-quick')
  await sh('ip route flush table 51820')
  t.is(await probeTcp(await connect(), PUBLIC), 'refused')
})
