/**
 * The addresses and peers of the tunnel in a job's namespace. It needs no packet filter: WireGuard accepts only packets
 * from a peer's own addresses, and the namespace's only other link, to the internet, has its own rules.
 *
 * A peer's path is the real address to which its datagrams go. WireGuard sees only a virtual endpoint, which nftables
 * rules translate to the path, so that paths can change while the tunnel runs.
 */
import type { Server } from 'node:net'
import { useBbr } from './congestion.ts'
import { configureDevice, type DeviceKind, statsOf } from './device.ts'
import { PrivilegedError } from '../error.ts'
import { NetShell } from './net-shell.ts'
import { capTcpBackoff, setAddresses } from './netns.ts'
import { type Names, TUNNEL_LINK } from '../names.ts'
import { TunnelPaths } from './path.ts'
import { endpointText, hexKey, peerLines } from './peers.ts'
import { MTU } from './network.ts'
import { StreamRoutes } from './stream-routes.ts'
import type { OpenStream, PeerStats, TunnelPath, TunnelPeer } from '../verbs.ts'
import { enlargeBuffers } from './wireguard-go.ts'

/**
 * Delay between adding the first peer and enlarging the tunnel's socket buffers. Enlarging takes 20 ms of CPU, which
 * would slow members while they connect, and matters only under heavy traffic.
 */
const BUFFERS_AFTER_MS = 500

/** The tunnel of one job. Method calls must not overlap, except that `join` may run concurrently with the others. */
export class JobTunnel {
  readonly #device: DeviceKind
  readonly #names: Names
  readonly #paths: TunnelPaths
  #shell: NetShell
  #cidrs: readonly string[] = []
  #peers: TunnelPeer[] = []
  #mtu = MTU
  #streams: StreamRoutes | undefined
  #buffersTimer: NodeJS.Timeout | undefined

  /** @param shell the shell inside the namespace */
  constructor(device: DeviceKind, names: Names, paths: TunnelPaths, shell: NetShell) {
    this.#device = device
    this.#names = names
    this.#paths = paths
    this.#shell = shell
  }

  /** This member's IPv4 address in the mesh, once it has one. */
  get meshAddress(): string | undefined {
    return this.#cidrs.find((cidr) => !cidr.includes(':'))?.split('/')[0]
  }

  /** Sets this member's addresses in the mesh. */
  async join(cidrs: readonly string[]): Promise<void> {
    const removedCidrs = this.#cidrs.filter((cidr) => !cidrs.includes(cidr))
    this.#cidrs = [...cidrs]
    await this.#liveShell().run([setAddresses(cidrs, removedCidrs)])
    // Without BBR the job keeps the host's congestion control, and `swarm doctor` warns.
    await this.#shell.run([useBbr(cidrs)]).catch(() => {})
    await this.#shell.run(capTcpBackoff()).catch(() => {})
  }

  /** Makes these the peers of the device, and removes all others. */
  async setPeers(peers: readonly TunnelPeer[]): Promise<void> {
    // The handshake starts as soon as the device knows a peer, so set up the peer's path first.
    await this.#applyPaths(peers)
    await configureDevice(
      this.#device,
      this.#names,
      peerLines(this.#withVirtualEndpoints(this.#peers), this.#withVirtualEndpoints(peers))
    )
    this.#peers = structuredClone([...peers])
    if (this.#device === 'wireguard-go' && peers.length > 0)
      this.#buffersTimer ??= setTimeout(() => void enlargeBuffers(this.#names), BUFFERS_AFTER_MS).unref()
  }

  /** Lets the node's probe socket share the tunnel's UDP port, and enables per-peer network paths. */
  async openPaths(probePort: number): Promise<void> {
    await this.#paths.open(probePort)
  }

  /**
   * Switches a peer to another network path. Returns whether its WireGuard endpoint changed, which happens if the
   * address family changes.
   */
  async switchPath(publicKey: Uint8Array, path: TunnelPath): Promise<boolean> {
    const key = hexKey(publicKey)
    const current = this.#peers.find((peer) => hexKey(peer.publicKey) === key)
    if (current === undefined)
      throw new PrivilegedError('bad-argument', `job ${this.#names.name} has no peer with this key`)
    const peers = this.#peers.map((peer) => (peer === current ? { ...peer, path: structuredClone(path) } : peer))
    await this.#applyPaths(peers)
    this.#peers = peers
    const isSameEndpoint =
      current.path !== undefined &&
      this.#paths.endpointOf(key, path).address === this.#paths.endpointOf(key, current.path).address
    if (!isSameEndpoint) await this.repeatEndpoint(publicKey)
    return !isSameEndpoint
  }

  /** Sets a peer's virtual endpoint again, if the peer is still there. */
  async repeatEndpoint(publicKey: Uint8Array): Promise<void> {
    const key = hexKey(publicKey)
    const path = this.#peers.find((peer) => hexKey(peer.publicKey) === key)?.path
    if (path === undefined) return
    const endpoint = endpointText(this.#paths.endpointOf(key, path))
    await configureDevice(this.#device, this.#names, [`public_key=${key}`, `endpoint=${endpoint}`])
  }

  /**
   * Routes TCP connections to these addresses over libp2p streams instead of WireGuard.
   * @param listen opens a listener on the namespace's loopback
   */
  async routeStreams(addresses: readonly string[], open: OpenStream, listen: () => Promise<Server>): Promise<void> {
    const meshAddress = this.meshAddress
    if (meshAddress === undefined) throw new PrivilegedError('no-network', `job ${this.#names.name} has no address yet`)
    this.#streams ??= new StreamRoutes(this.#names, await listen())
    const commands = await this.#streams.change(meshAddress, addresses, open)
    await this.#liveShell().run(commands)
  }

  async setMtu(mtu: number): Promise<void> {
    await this.#liveShell().run([{ argv: ['ip', 'link', 'set', TUNNEL_LINK, 'mtu', String(mtu)] }])
    this.#mtu = mtu
  }

  stats(): Promise<PeerStats[]> {
    return statsOf(this.#device, this.#names)
  }

  /**
   * The namespace's shell, if the tunnel is unused, so that another job can reuse it with a new key. Undefined if it
   * has an address, a peer or a changed MTU.
   */
  get unusedShell(): NetShell | undefined {
    return this.#cidrs.length + this.#peers.length > 0 || this.#mtu !== MTU ? undefined : this.#shell
  }

  /** Removes the paths' nftables rules. They are not in the job's namespace, so they do not disappear with it. */
  async closePaths(): Promise<void> {
    await this.#paths.close()
  }

  /** Stops the shell, because a namespace exists as long as a process is in it. */
  async close(): Promise<void> {
    this.#paths.abandon()
    clearTimeout(this.#buffersTimer)
    await Promise.all([this.#shell.close(), this.#streams?.close()])
  }

  async #applyPaths(peers: readonly TunnelPeer[]): Promise<void> {
    const paths = peers.flatMap(({ publicKey, path }) =>
      path === undefined ? [] : [[hexKey(publicKey), path] as const]
    )
    await this.#paths.apply({ peers: new Map(paths), isStrict: paths.length > 0 && paths.length === peers.length })
  }

  /** Replaces each peer's endpoint with the virtual endpoint that WireGuard sees. */
  #withVirtualEndpoints(peers: readonly TunnelPeer[]): TunnelPeer[] {
    return peers.map((peer) =>
      peer.path === undefined ? peer : { ...peer, endpoint: this.#paths.endpointOf(hexKey(peer.publicKey), peer.path) }
    )
  }

  /** The shell in the namespace. If it was killed, another one is started. */
  #liveShell(): NetShell {
    if (!this.#shell.isAlive) this.#shell = new NetShell(this.#names.namespacePath, this.#names.userNamespaces)
    return this.#shell
  }
}
