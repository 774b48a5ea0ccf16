import { clusterOf, NEEDS, test } from './_test.ts'
import { Release } from './release.ts'

test(`${NEEDS} a pool serves a managed network with a ticket, and is no member`, async (t) => {
  const lab = await Release.install(await clusterOf(t), 'managed', { pool: { idle: '2s' } }, { isManaged: true })
  t.teardown(() => lab.uninstall())
  const { code, stdout, stderr } = await lab.run('echo $((6*7))')
  t.is(code, 0, stderr)
  t.regex(stdout, /42/)
  t.is((await lab.laptop.json<{ members: unknown[] }>('network', 'members')).members.length, 1)
  await lab.untilNoPods()
})
