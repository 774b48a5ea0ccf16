/**
 * Two people who have never seen the program, on the phone. What they type after the installation is here, word for word, and
 * a job runs both ways at the end.
 */
import { spawnSync } from 'node:child_process'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import test from 'ava'
import { findEnvironment } from '../../node/lease/environment/environment.ts'
import { unavailableReason } from '../../node/machine/privileged/_lab.ts'
import { cliMain } from './process.ts'

const reason = (await findEnvironment()) === undefined ? 'npm run setup' : await unavailableReason()
const real = reason === '' ? test.serial : test.serial.skip

/** Two machines on one loopback, which need ports of their own and must not meet other nodes. */
const NETWORK = {
  SWARM_LISTEN: '/ip4/127.0.0.1/tcp/0',
  SWARM_MDNS: 'false',
  SWARM_MAP_PORTS: 'false',
  SWARM_PROFILE: 'testnet',
  SWARM_BOOTSTRAP: ''
}

real(
  `[needs root, wireguard, bubblewrap, Ray${reason === '' ? '' : `: ${reason}`}] two people run jobs at each other after two commands`,
  (t) => {
    const dir = mkdtempSync(join(tmpdir(), 'swarm-phone-'))
    const run = (who: string, words: string[]) => {
      const env = { ...process.env, ...NETWORK, SWARM_DATA_DIR: join(dir, who), SWARM_NAME: who }
      return spawnSync(process.execPath, ['--', cliMain, ...words], {
        cwd: dir,
        env,
        encoding: 'utf8',
        timeout: 120_000
      })
    }
    const type = (who: string, ...words: string[]): string => {
      const { status, stdout, stderr } = run(who, words)
      t.is(status, 0, `${who} typed ${words.join(' ')}:\n${stdout}${stderr}`)
      return stdout + stderr
    }
    t.teardown(() => {
      for (const who of ['mia', 'anna']) run(who, ['stop', '--force'])
      rmSync(dir, { recursive: true, force: true, maxRetries: 10 })
    })
    const text = /swarm-friend-\w+/.exec(type('mia', 'invite', 'anna'))?.[0] ?? ''
    t.true(text.length < 134, text)
    type('anna', 'join', text)
    // Her own machine would be taken first.
    type('anna', 'provider', 'set', '--no-offer')
    t.regex(type('anna', 'run', '--ray', 'none', '-y', '--', 'echo', 'hello from anna'), /receipts {2}mia/)
    type('anna', 'provider', 'set', '--offer')
    type('mia', 'provider', 'set', '--no-offer')
    t.regex(type('mia', 'run', '--ray', 'none', '-y', '--', 'echo', 'hello from mia'), /receipts {2}anna/)
    t.regex(type('anna', 'provider', 'history'), /mia/)
  }
)
