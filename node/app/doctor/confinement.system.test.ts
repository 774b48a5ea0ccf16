/** The trial, as `swarm doctor` and a first start use it. */
import { existsSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import test from 'ava'
import { loadConfig } from '../../core/config/index.ts'
import { stateDir } from '../../core/config/paths.ts'
import { findEnvironment } from '../../lease/environment/environment.ts'
import { unavailableReason } from '../../machine/privileged/_lab.ts'
import { confinementProblem } from '../../machine/privileged/monitor/support.ts'
import { confinement } from './confinement.ts'
import { ownerInputs } from '../daemon/owner-inputs.ts'

const dataDir = join(tmpdir(), `swarm-never-started-${process.pid}`)
const missing =
  (await unavailableReason()) || (await confinementProblem(dataDir)) || ((await findEnvironment()) ? '' : 'no Python')
const it = missing === '' ? test.serial : test.serial.skip
const NEEDS = `[needs confinement${missing && `: ${missing}`}]`

const check = async (flags: object, env = process.env) =>
  await confinement.run({ ...loadConfig({ dataDir, ...flags }, process.env), env, nodeRuns: false })

it(`${NEEDS} it is announced to providers for strangers and recommended to relays, and the trial leaves nothing`, async (t) => {
  t.deepEqual(await check({}), [])
  t.regex((await check({ allow: '*' }))[0]?.text ?? '', /gives up root at its next start/)
  t.regex(
    (await check({ allow: '*', confine: false }))[0]?.text ?? '',
    /serves strangers, and runs as root, as you chose/
  )
  const [{ text = '', fix = '' } = {}] = await check({ offer: false, announce: '/ip4/127.0.0.1/tcp/4101' })
  t.regex(text, /a trial without root passed/)
  t.regex(fix, /config set confine true/)
  t.deepEqual([dataDir, join(stateDir(), 'trials', String(process.pid))].filter(existsSync), [])
})

it(`${NEEDS} a failed trial keeps strangers out, and it is an error if it is set in vain`, async (t) => {
  // A node is never shown a directory that contains the homes.
  const [found] = await check({ allow: '*' }, { ...process.env, SSL_CERT_DIR: '/' })
  t.regex(found?.text ?? '', /strangers are refused.*would expose/)
  t.is(found?.fix, '')
  t.like(await check({ confine: true, notify: 'desktop' }), [{ severity: 'error' }])
})

it(`${NEEDS} a damaged pip.conf is shown to the node, and does not stop its start`, async (t) => {
  const file = `${dataDir}.conf`
  writeFileSync(file, 'no section')
  t.teardown(() => rmSync(file))
  const { readOnly } = await ownerInputs(loadConfig({ dataDir }, process.env).config, { PIP_CONFIG_FILE: file })
  t.true(readOnly.includes(file))
})
