/**
 * A baseline for the mesh of a job: two WireGuard devices that are set up as in the manual of `wg`, without filter and
 * pre-shared key. Like a job's device, each is in a namespace of its own with its UDP socket outside. The kind of
 * device (kernel or wireguard-go) and the MTU are also the same.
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
  /** The host's address, to which the other side sends. */
  hostAddress: string
  /** Network namespace of the device. */
  namespace: string
  link: string
  /** The device's address in the tunnel. */
  address: string
  daemon?: ChildProcess
  privateKeyFile: string
  publicKey: string
}

/** Options of a pair. */
export interface BaselinePairOptions {
  hosts: Array<{ namespace: string; address: string }>
  device: 'kernel' | 'wireguard-go'
  mtu: number
  listenPort: number
  /** Folder for key files. */
  folder: string
}

/** Makes and connects a pair. If that fails, everything is removed again. */
export async function makeBaselinePair(options: BaselinePairOptions): Promise<BaselineDevice[]> {
  const mark = `${process.pid.toString(36)}${randomBytes(2).toString('hex')}`
  const pair: BaselineDevice[] = []
  try {
    for (const [index, { namespace: host, address: hostAddress }] of options.hosts.entries()) {
      const link = `swh${mark}${index + 1}`
      const keys = await makeKeys(join(options.folder, `${link}.key`))
      const address = `10.68.0.${index + 1}`
      pair.push({ host, hostAddress, namespace: `swarm-bench-${mark}-${index + 1}`, link, address, ...keys })
    }
    for (const device of pair) await makeDevice(device, options)
    const [a, b] = pair as [BaselineDevice, BaselineDevice]
    await joinPeer(a, b, options.listenPort)
    await joinPeer(b, a, options.listenPort)
    return pair
  } catch (error) {
    await removeBaselinePair(pair)
    throw error
  }
}

/** Removes the namespaces with their devices, and waits until the daemons have ended, which they do by themselves. */
export async function removeBaselinePair(pair: BaselineDevice[]): Promise<void> {
  for (const { namespace, host, link, daemon } of pair) {
    const gone = daemon?.exitCode === null && new Promise((resolve) => daemon.once('exit', resolve))
    await run('ip', ['netns', 'del', namespace]).catch(() => {})
    await run('ip', ['-n', host, 'link', 'del', link]).catch(() => {})
    const kill = setTimeout(() => daemon?.kill('SIGKILL'), 2_000)
    await gone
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

async function makeDevice(hand: BaselineDevice, { device, mtu, listenPort }: BaselinePairOptions): Promise<void> {
  const { host, namespace, link, address, privateKeyFile } = hand
  await run('ip', ['netns', 'add', namespace])
  await run('ip', ['-n', namespace, 'link', 'set', 'lo', 'up'])
  if (device === 'kernel') await run('ip', ['-n', host, 'link', 'add', link, 'type', 'wireguard'])
  else hand.daemon = await startDaemon(host, link)
  await run('ip', ['-n', host, 'link', 'set', link, 'netns', namespace])
  await wg(namespace, ['set', link, 'private-key', privateKeyFile, 'listen-port', String(listenPort)])
  await run('ip', ['-n', namespace, 'addr', 'add', `${address}/24`, 'dev', link])
  await run('ip', ['-n', namespace, 'link', 'set', link, 'mtu', String(mtu), 'up'])
}

async function joinPeer(own: BaselineDevice, other: BaselineDevice, port: number): Promise<void> {
  const peer = ['peer', other.publicKey, 'allowed-ips', `${other.address}/32`]
  await wg(own.namespace, ['set', own.link, ...peer, 'endpoint', `${other.hostAddress}:${port}`])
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
    // As a daemon it would have a session of its own. Linux divides CPU time between sessions first, so this matters.
    detached: true,
    stdio: 'ignore'
  })
  const deadline = performance.now() + 10_000
  while (!existsSync(`/var/run/wireguard/${link}.sock`) || !(await answers(link))) {
    if (daemon.exitCode !== null || performance.now() > deadline) {
      daemon.kill('SIGKILL')
      throw new Error('the baseline wireguard-go process did not respond: is /dev/net/tun usable?')
    }
    await sleep(10)
  }
  return daemon
}

async function answers(link: string): Promise<boolean> {
  return await run('wg', ['show', link]).then(
    () => true,
    () => false
  )
}
