/** A deputy's quota and deleted results, as its user meets them. `retention.test.ts` has the 14 days. */
import { randomBytes } from 'node:crypto'
import { globSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import type { DeputyView } from '../../node/deputies/own/schema.ts'
import { DOWNLOAD_MS } from '../../node/lease/environment/_downloads.ts'
import { NEEDS, test } from '../guarantees/_test.ts'
import type { ExecResult } from '../rootless/command.ts'
import { DeputyLab, SMALL_JOB } from './_lab.ts'

const MIB = 2 ** 20
const QUOTA_MIB = 100
const RESULT_BYTES = 40 * MIB
/** The deputy needs twice this size, so it fits only without the result. */
const PROJECT_BYTES = 35 * MIB

test(`${NEEDS} a full quota refuses new work until results are collected, and a deleted result is an error`, async (t) => {
  t.timeout(DOWNLOAD_MS)
  const lab = new DeputyLab()
  t.teardown(async () => await lab.down())
  await lab.up({ env: () => ({ SWARM_DEPUTY_DISK_MIB: String(QUOTA_MIB) }) })
  const { laptop } = lab
  const { project } = laptop.place
  const submit = async (name: string, command: string): Promise<ExecResult> =>
    await laptop.swarm('run', '-dy', `--name=${name}`, '--wait=5m', ...SMALL_JOB, '--', command)

  await submit('large', `head -c ${RESULT_BYTES} /dev/urandom > model.bin`)
  await lab.until('the result', async () => {
    const { report } = (await laptop.json<{ deputy: DeputyView }>('deputy')).deputy
    return report?.isBusy === false && report.uncollected.length === 1
  })
  writeFileSync(join(project, 'data.bin'), randomBytes(PROJECT_BYTES))
  t.regex((await submit('refused', 'true')).stderr, /needs this machine awake.*`swarm job result j-/)

  await laptop.ok('job', 'result', 'large')
  const downloads = globSync(join(project, 'swarm-results/large-*/gpu/model.bin'))
  t.deepEqual(
    downloads.map((file) => statSync(file).size),
    [RESULT_BYTES]
  )
  t.regex((await submit('accepted', 'true')).stderr, /you can close this machine/)

  rmSync(join(project, 'swarm-results'), { recursive: true })
  for (const args of [['result'], ['result', '--output=copy'], ['wait'], ['apply']]) {
    const { code, stderr } = await laptop.swarm('job', ...args, 'large')
    t.is(code, 125, `swarm job ${args.join(' ')}: ${stderr}`)
    t.regex(stderr, /your deputy deleted the result of large .* after you had downloaded it/)
  }
})
