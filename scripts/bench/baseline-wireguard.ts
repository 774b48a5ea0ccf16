/**
 * A baseline for a job's mesh network: two WireGuard devices set up as in the `wg` manual, with no packet filter or
 * pre-shared key. Like a job's device, each is in its own namespace, with its UDP socket outside. The implementation
 * (kernel or wireguard-go) and the MTU also match.
 */
import { execFile, spawn, type ChildProcess } from 'node:child_process'
import { randomBytes } from 'node:crypto'
import { existsSync } from 'node:fs'
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { promisify } from 'node:util'

const run = promisify(execFile)

/** One of the two devices. */
export interface BaselineDevice {
  /** Network namespace of the host, where the socket is. */
  host: string
  /** The host's address, which the peer uses as its endpoint. */
  hostAddress: string
  /** Network namespace of the device. */
  namespace: string
  /** The interface name. */
  link: string
  /** The device's address in the tunnel. */
  address: string
  daemon?: ChildProcess
  privateKeyFile: string
  publicKey: string
}

export interface BaselinePairOptions {
  hosts: Array<{ namespace: string; address: string }>
  device: 'kernel' | 'wireguard-go'
  mtu: number
  listenPort: number
  /** Folder for key files. */
  folder: string
}

/** Creates and connects a pair of devices. Cleans up on failure. */
export async function makeBaselinePair(options: BaselinePairOptions): Promise<BaselineDevice[]> {
  const uniqueSuffix = `${process.pid.toString(36)}${randomBytes(2).toString('hex')}`
  const pair: BaselineDevice[] = []
  try {
    for (const [index, { namespace: host, address: hostAddress }] of options.hosts.entries()) {
      const link = `swh${uniqueSuffix}${index + 1}`
      const keys = await makeKeys(join(options.folder, `${link}.key`))
      const address = `10.68.0.${index + 1}`
      pair.push({ host, hostAddress, namespace: `swarm-bench-${uniqueSuffix}-${index + 1}`, link, address, ...keys })
    }
    for (const device of pair) await makeDevice(device, options)
    const [a, b] = pair as [BaselineDevice, BaselineDevice]
    await addPeer(a, b, options.listenPort)
    await addPeer(b, a, options.listenPort)
    return pair
  } catch (error) {
    await removeBaselinePair(pair)
    throw error
  }
}

/** Removes the namespaces and their devices, and waits for the daemons, which then exit on their own. */
export async function removeBaselinePair(pair: BaselineDevice[]): Promise<void> {
  for (const { namespace, host, link, daemon } of pair) {
    const exited = daemon?.exitCode === null && new Promise((resolve) => daemon.once('exit', resolve))
    await run('ip', ['netns', 'del', namespace]).catch(() => {})
    await run('ip', ['-n', host, 'link', 'del', link]).catch(() => {})
    const kill = setTimeout(() => daemon?.kill('SIGKILL'), 2_000)
    await exited
    clearTimeout(kill)
  }
}

async function makeKeys(privateKeyFile: string): Promise<{ privateKeyFile: string; publicKey: string }> {
  const { stdout: privateKey } = await run('wg', ['genkey'])
  await writeFile(privateKeyFile, privateKey, { mode: 0o600 })
  const publicKey = run('wg', ['pubkey'])
  publicKey.child.stdin?.end(privateKey)
  return { privateKeyFile, publicKey: (await publicKey).stdout.trim() }
}

async function makeDevice(baseline: BaselineDevice, { device, mtu, listenPort }: BaselinePairOptions): Promise<void> {
  const { host, namespace, link, address, privateKeyFile } = baseline
  await run('ip', ['netns', 'add', namespace])
  await run('ip', ['-n', namespace, 'link', 'set', 'lo', 'up'])
  if (device === 'kernel') await run('ip', ['-n', host, 'link', 'add', link, 'type', 'wireguard'])
  else baseline.daemon = await startDaemon(host, link)
  await run('ip', ['-n', host, 'link', 'set', link, 'netns', namespace])
  await wg(namespace, ['set', link, 'private-key', privateKeyFile, 'listen-port', String(listenPort)])
  await run('ip', ['-n', namespace, 'addr', 'add', `${address}/24`, 'dev', link])
  await run('ip', ['-n', namespace, 'link', 'set', link, 'mtu', String(mtu), 'up'])
}

async function addPeer(local: BaselineDevice, remote: BaselineDevice, port: number): Promise<void> {
  const peer = ['peer', remote.publicKey, 'allowed-ips', `${remote.address}/32`]
  await wg(local.namespace, ['set', local.link, ...peer, 'endpoint', `${remote.hostAddress}:${port}`])
}

async function wg(namespace: string, args: string[]): Promise<void> {
  await run('nsenter', [`--net=/run/netns/${namespace}`, 'wg', ...args])
}

/**
 * Starts wireguard-go, and resolves when `wg` can reach it. If the device were moved before that, the daemon might
 * crash.
 */
async function startDaemon(host: string, link: string): Promise<ChildProcess> {
  const daemon = spawn('nsenter', [`--net=/run/netns/${host}`, 'wireguard-go', '-f', link], {
    env: { PATH: process.env['PATH'], LOG_LEVEL: 'silent' },
    // With `-f` wireguard-go stays in the foreground, so give it its own session, as a real daemon has. This matters
    // because Linux divides CPU time between sessions first.
    detached: true,
    stdio: 'ignore'
  })
  const deadline = performance.now() + 10_000
  while (!existsSync(`/var/run/wireguard/${link}.sock`) || !(await isResponding(link))) {
    if (daemon.exitCode !== null || performance.now() > deadline) {
      daemon.kill('SIGKILL')
      throw new Error('the baseline wireguard-go process did not respond: is /dev/net/tun usable?')
    }
    await sleep(10)
  }
  return daemon
}

async function isResponding(link: string): Promise<boolean> {
  return await run('wg', ['show', link]).then(
    () => true,
    () => false
  )
}
