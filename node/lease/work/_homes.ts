/**
 * For system tests: members of a job behind routers of their own. A bridge is the internet, and a home is a router with a
 * host behind it. All of it is in network namespaces.
 */
import { randomBytes } from 'node:crypto'
import { join } from 'node:path'
import type { ExecutionContext } from 'ava'
import type { Endpoint, PathHints } from '../../../protocol/messages/messages.ts'
import type { CandidateKind, PairView } from '../../network/paths/view.ts'
import { Member, ownerName, tempFolder } from '../../machine/privileged/_lab.ts'
import { run, runUnchecked } from '../../machine/privileged/host/command.ts'
import { NETNS_FOLDER } from '../../machine/privileged/names.ts'
import { bundleFixture } from './_bundle.ts'
import type { MemberOptions } from './_home-member.ts'

/**
 * `easy` keeps the port of a socket for all destinations, `hard` takes a random one for each, `blocked` lets no UDP out,
 * `none` is no router.
 */
export type Router = 'easy' | 'hard' | 'blocked' | 'none'

let memberScript: Promise<string> | undefined

/** A network of homes and one public host, which is a STUN server. Hosts without a router have IPv6, too. */
export class Homes {
  readonly #mark = `swt-${process.pid}-${randomBytes(2).toString('hex')}`
  readonly #namespaces: string[] = []
  readonly #routers: Router[]
  readonly #t: ExecutionContext
  readonly #script: string
  stunServer: Endpoint = { address: '', port: 0 }
  /** A port for each of two members at a relay. */
  relay: Endpoint[] = []

  private constructor(t: ExecutionContext, routers: Router[], script: string) {
    this.#t = t
    this.#routers = routers
    this.#script = script
  }

  /** Makes the network, and removes it after the test. */
  static async create(t: ExecutionContext, routers: Router[]): Promise<Homes> {
    memberScript ??= bundleFixture(join(import.meta.dirname, '_home-member.ts'))
    const homes = new Homes(t, routers, await memberScript)
    t.teardown(async () => {
      for (const name of homes.#namespaces.reverse()) await runUnchecked(['ip', 'netns', 'del', name])
    })
    await homes.#add('net')
    await homes.#ip('net', ['link add br0 type bridge', 'link set br0 up'])
    for (const [index, router] of [...routers, 'none' as const].entries()) await homes.#addHome(index, router)
    const host = homes.process(routers.length)
    const address = homes.publicAddress(routers.length)
    homes.stunServer = { address, port: (await host.call('startStunServer')) as number }
    homes.relay = ((await host.call('relay')) as number[]).map((port) => ({ address, port }))
    return homes
  }

  publicAddress(home: number): string {
    return `45.${home}.0.1`
  }

  /** The namespace at a home that can send to the internet. */
  edge(home: number): string {
    return `${this.#mark}-${this.#routers[home] === 'none' || home === this.#routers.length ? 'h' : 'r'}${home}`
  }

  /** Starts a process on a home's host. */
  process(home: number): Member {
    const folder = tempFolder()
    const member = new Member({
      owner: ownerName(String.fromCharCode(97 + home)),
      stateDir: folder.path,
      namespacePath: join(NETNS_FOLDER, `${this.#mark}-h${home}`),
      script: this.#script
    })
    this.#t.teardown(async () => {
      await member.call('end').catch(() => {})
      await member.end()
      folder.remove()
    })
    return member
  }

  /** Drops what comes to a home from another one's public address, or lets it pass again. */
  async cut(home: number, from: number, isCut = true): Promise<void> {
    await this.#drop(home, isCut ? `ip saddr ${this.publicAddress(from)} meta l4proto udp` : undefined)
  }

  /** Gives a home's router another public address. What is sent to the old one gets lost. */
  async changeAddress(home: number): Promise<void> {
    const old = this.publicAddress(home)
    await run(['ip', '-n', this.edge(home), 'addr', 'add', `45.${home}.0.2/32`, 'dev', 'wan'])
    await run(['ip', '-n', this.edge(home), 'addr', 'del', `${old}/32`, 'dev', 'wan'])
    await this.#drop(home, `ip daddr ${old}`)
  }

  /** Drops what arrives at a home's edge and matches, and nothing else. */
  async #drop(home: number, match: string | undefined): Promise<void> {
    const table = 'table inet dropped'
    const chain = `${table} {
  chain arriving {
    type filter hook prerouting priority -400
    iifname "wan" ${match} drop
  }
}`
    await this.nft(home, `${table}\ndelete ${table}\n${match === undefined ? '' : chain}\n`)
  }

  async nft(home: number, script: string): Promise<void> {
    await run(['nsenter', `--net=${join(NETNS_FOLDER, this.edge(home))}`, 'nft', '-f', '-'], script)
  }

  async #addHome(index: number, router: Router): Promise<void> {
    const host = await this.#add(`h${index}`)
    const edge = router === 'none' ? host : await this.#add(`r${index}`)
    await this.#ip('net', [
      `link add p${index} type veth peer name wan netns ${edge}`,
      `link set p${index} master br0 up`
    ])
    await this.#ip(edge.slice(this.#mark.length + 1), [
      'link set lo up',
      `addr add ${this.publicAddress(index)}/32 dev wan`,
      ...(router === 'none' ? [`addr add 2001:db8::${index + 1}/64 dev wan nodad`] : []),
      'link set wan up',
      'route add default dev wan',
      ...(router === 'none' ? ['route add ::/0 dev wan'] : [])
    ])
    if (router === 'none') return
    await this.#ip(`r${index}`, [
      `link add lan type veth peer name eth0 netns ${host}`,
      'addr add 192.168.1.1/24 dev lan',
      'link set lan up'
    ])
    await this.#ip(`h${index}`, [
      'link set lo up',
      'addr add 192.168.1.10/24 dev eth0',
      'link set eth0 up',
      'route add default via 192.168.1.1'
    ])
    // A bare Debian has no `sysctl`.
    await run(['nsenter', `--net=${join(NETNS_FOLDER, edge)}`, 'tee', '/proc/sys/net/ipv4/ip_forward'], '1')
    // New connections are dropped in `input` too: otherwise an early packet of a peer would leave an entry in connection
    // tracking, and the router would give the home's own packet another port.
    await this.nft(
      index,
      `table inet home {
  chain translate { type nat hook postrouting priority srcnat
    oifname "wan" masquerade ${router === 'hard' ? 'fully-random' : ''}
  }
  chain forward { type filter hook forward priority filter
    iifname "wan" ct state new drop
    ${router === 'blocked' ? 'meta l4proto udp drop' : ''}
  }
  chain input { type filter hook input priority filter
    iifname "wan" ct state new drop
  }
}
`
    )
  }

  async #add(name: string): Promise<string> {
    const namespace = `${this.#mark}-${name}`
    this.#namespaces.push(namespace)
    await run(['ip', 'netns', 'add', namespace])
    return namespace
  }

  async #ip(name: string, lines: string[]): Promise<void> {
    await run(['ip', '-n', `${this.#mark}-${name}`, '-batch', '-'], `${lines.join('\n')}\n`)
  }
}

/** What a member reports when its network is made. */
export type Prepared = { publicKey: Uint8Array; endpoints: Endpoint[] } & PathHints

/** One member of a job at a home, with the real network of a lease. */
export class HomeMember {
  readonly peer: string
  readonly index: number
  readonly #process: Member
  prepared: Prepared = { publicKey: new Uint8Array(0), endpoints: [] }

  constructor(homes: Homes, home: number) {
    this.peer = `member-${home}`
    this.index = home + 1
    this.#process = homes.process(home)
  }

  async make(options: MemberOptions): Promise<void> {
    this.prepared = (await this.#process.call('make', this.peer, options)) as Prepared
  }

  async join(members: readonly HomeMember[]): Promise<void> {
    const named = members.map(({ peer, index }) => ({ peer, index, name: peer }))
    await this.#process.call('join', named)
  }

  /** Opens the tunnel to a peer. Both sides have to. */
  async open(other: HomeMember, presharedKey: Uint8Array): Promise<void> {
    const { peer, index, prepared } = other
    const spec = { peer, index, presharedKey, initiate: this.index < index, isHead: false, ...prepared }
    await this.#process.call('open', spec)
  }

  /** Resolves with the time from `open` to the first packet. Rejects with the reason if no path leads to the peer. */
  async up(other: HomeMember): Promise<number> {
    return (await this.#process.call('up', other.peer)) as number
  }

  /** Resolves once the path to a peer is of this kind. */
  async uses(other: HomeMember, kind: CandidateKind): Promise<void> {
    await this.#process.call('uses', other.peer, kind)
  }

  async pair(other: HomeMember): Promise<PairView> {
    const pairs = (await this.#process.call('pairs')) as PairView[]
    const pair = pairs.find(({ peer }) => peer === other.peer)
    if (pair === undefined) throw new Error(`${this.peer} has no tunnel to ${other.peer}`)
    return pair
  }

  /** Sends echo requests through the tunnel, one each `everyMs`. */
  async beginPings(other: HomeMember, everyMs: number): Promise<void> {
    await this.#process.call('beginPings', `100.64.0.${other.index}`, everyMs)
  }

  /** Resolves after `count` more answers with the longest silence since the last call, ms. */
  async answers(count: number): Promise<number> {
    return (await this.#process.call('answers', count)) as number
  }

  /** Ends the echo requests, and returns how many there were and how many got no answer. The end of the test ends them, too. */
  async endPings(): Promise<{ sent: number; lost: number }> {
    return (await this.#process.call('endPings')) as { sent: number; lost: number }
  }
}
