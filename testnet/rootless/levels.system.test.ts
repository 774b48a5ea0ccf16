/** Consent, audience and placement of providers without the full sandbox. */
import type { NodeStatus } from '../../node/jobs/node.ts'
import { NEEDS, siteOf, test } from './_test.ts'
import { output } from './command.ts'

const RUN = ['run', '-y', '--ray', 'none', '--cpus', '1', '--memory', '300MB']

test(`a container offers only after consent, only to friends, and only what it has ${NEEDS}`, async (t) => {
  const site = siteOf(t)
  const pod = await site.container('pod')
  const laptop = await site.root('laptop')
  await pod.start('--allow', 'everyone')
  const before = await pod.json<NodeStatus>('status')
  t.false(before.provider.settings.offering)
  t.regex(before.provider.notOffered ?? '', /--sandbox auto.*local network/)

  await pod.ok('provider', 'set', '--sandbox', 'auto')
  t.regex(await pod.ok('status'), /sandbox +process \(separate user.*network: streams/)
  t.regex(await pod.ok('doctor'), /the full sandbox needs.*can host jobs: yes/s)

  await laptop.start('--no-offer', '--bootstrap', `${pod.place.env['SWARM_LISTEN']}/p2p/${before.peer}`)
  t.like(await laptop.json('providers'), { seen: 0 })
  t.regex((await laptop.swarm(...RUN, '--', 'true')).stderr, /1 × not allowed/)

  await pod.invite(laptop)
  t.regex((await laptop.swarm('providers')).stderr, /pod: process sandbox, without .*images, --apt, volumes/)
  const ran = await laptop.swarm(...RUN, '--egress', 'internet', '--', 'echo', 'hello')
  t.like(ran, { code: 0, stdout: 'hello\n' }, ran.stderr)
  t.regex(ran.stderr, /pod: process sandbox, without network isolation/)
  for (const [words, why] of [
    ['--isolation full -- true', /needs full, has the process sandbox/],
    ['--egress none -- true', /needs network/],
    ['--volume cache:cache -- true', /keeps no volumes/],
    ['-- ls /ray/output', /has no fixed paths/]
  ] as const)
    t.regex((await laptop.swarm(...RUN, ...words.split(' '))).stderr, why)

  // Although it costs more.
  await laptop.ok('provider', 'set', '--offer', '--price', '5')
  t.is(await laptop.ok(...RUN, '--isolation', 'paths', '--', 'pwd'), `${laptop.place.project}\n`)
})

test(`root without WireGuard runs jobs in the full sandbox, but only after consent ${NEEDS}`, async (t) => {
  const root = await siteOf(t).root('server')
  const hide = 'for tool in wg wireguard-go; do mount --bind /dev/null "$(command -v $tool)"; done; exec "$@"'
  await output(['unshare', '-m', 'sh', '-c', hide, 'sh', ...root.command(['swarm', 'start', '--detach'])])
  t.false((await root.json<NodeStatus>('status')).provider.settings.offering)
  await root.ok('provider', 'set', '--sandbox', 'auto')
  t.regex(await root.ok('status'), /sandbox +full; network: streams/)
  t.is(await root.ok(...RUN, '--isolation', 'full', '--', 'pwd'), `${root.place.project}\n`)

  await root.ok('provider', 'set', '--sandbox', 'full')
  t.false((await root.json<NodeStatus>('status')).provider.settings.offering)
})
