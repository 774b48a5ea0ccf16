/** For tests and benchmarks: SeaweedFS with authentication on loopback, and rclone as an independent client. */
import { existsSync } from 'node:fs'
import { mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { delimiter, join } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import { execa } from 'execa'
import { freePort } from '../../core/_free-port.ts'
import { cacheFolder } from '../../core/disk/user-folders.ts'
import type { BucketLogin } from './logins.ts'

const START_MS = 120_000
/** Where `scripts/setup/test-programs.sh` installs both. It comes first, because Debian 12's rclone is too old. */
const INSTALLED = join(cacheFolder(), 'swarm-seaweedfs', 'bin')
export const PATH: string = `${INSTALLED}${delimiter}${process.env['PATH'] ?? ''}`
const isInstalled = (name: string): boolean => PATH.split(delimiter).some((dir) => existsSync(join(dir, name)))

export const SEAWEED_MISSING: string | undefined = ['weed', 'rclone'].every(isInstalled)
  ? undefined
  : 'SeaweedFS and rclone: scripts/setup/test-programs.sh'
export const RCLONE_MISSING: string | undefined = isInstalled('rclone')
  ? undefined
  : 'rclone: scripts/setup/test-programs.sh'
export const KEYS = { accessKeyId: 'test-key-id', secretAccessKey: 'test/secret+of-the-bucket' }

/** It has the bucket `lab`, which rclone calls `s3:lab`. */
export interface Seaweed {
  login: BucketLogin
  rclone: (args: string[], input?: string | Uint8Array) => Promise<string>
  stop: () => Promise<void>
}

export async function startSeaweed(): Promise<Seaweed> {
  const dir = await mkdtemp(join(tmpdir(), 'swarm-seaweed-'))
  const credentials = [{ accessKey: KEYS.accessKeyId, secretKey: KEYS.secretAccessKey }]
  await writeFile(
    join(dir, 's3.json'),
    JSON.stringify({ identities: [{ name: 'test', credentials, actions: ['Admin'] }] })
  )
  const names = ['s3', 'master', 'volume', 'filer'].flatMap((part) => [`${part}.port`, `${part}.port.grpc`])
  const ports = await Promise.all(names.map(freePort))
  const flags = [
    ...['-ip=127.0.0.1', '-ip.bind=127.0.0.1', '-master.telemetry=false', '-s3.port.iceberg=0'],
    ...[`-dir=${dir}`, '-s3', '-s3.config=s3.json', '-volume.max=100', '-master.volumeSizeLimitMB=1024'],
    ...names.map((name, at) => `-${name}=${ports[at]}`)
  ]
  const options = { cwd: dir, extendEnv: false, env: { PATH, HOME: dir } }
  const server = execa('weed', ['server', ...flags], { ...options, stdio: 'ignore', reject: false })
  const endpoint = `http://127.0.0.1:${ports[0]}`
  const remote = `type = s3\nprovider = SeaweedFS\nendpoint = ${endpoint}\naccess_key_id = ${KEYS.accessKeyId}`
  await writeFile(join(dir, 'rclone.conf'), `[s3]\n${remote}\nsecret_access_key = ${KEYS.secretAccessKey}\n`)
  const rclone: Seaweed['rclone'] = async (args, input = '') =>
    (await execa('rclone', ['--config=rclone.conf', ...args], { ...options, input, timeout: 600_000 })).stdout
  const stop = async (): Promise<void> => {
    server.kill('SIGKILL')
    await server
    await rm(dir, { recursive: true, force: true })
  }
  for (const endMs = performance.now() + START_MS; performance.now() < endMs; await delay(500))
    try {
      await rclone(['rcat', '--retries=1', '--low-level-retries=1', 's3:lab/ready'], 'ready')
      return { login: { endpoint, region: 'us-east-1', keys: KEYS }, rclone, stop }
    } catch {
      // It is still starting.
    }
  await stop()
  throw new Error('SeaweedFS did not start')
}
