/** Providers of releases without deputies take a deputy's key for a project key. */
import { Scene } from '../../node/jobs/projects/_deputies.ts'
import { needs, TestNetwork } from '../../node/jobs/running/_network.ts'
import { NO_RAY } from '../../protocol/fit/versions.ts'
import { it, TITLE } from './_release-checks.ts'
import { unpackRelease } from './_releases.ts'
import { TIMEOUT_MS } from './_running.ts'
import { Stage } from './_stage.ts'

for (const release of ['0.6.0', '0.7.0'] as const)
  it(`${TITLE} a friend on ${release} runs a deputy's jobs, until its key is revoked`, async (t) => {
    const main = await unpackRelease(t, release)
    const env = () => ({ SWARM_PACKAGE_INDEXES: ',' })
    const stage = await Stage.up({ providers: 1, requesters: 0, isLoopback: true, main: () => main, env })
    t.teardown(async () => await stage.down())
    const anna = stage.testnet.node(0)
    t.is((await stage.swarm(anna, 'provider', 'set', '--allow', 'friends')).code, 0)
    const invitation = /swarm-friend-\S+/.exec((await stage.swarm(anna, 'invite', 'olga')).stdout)?.[0] ?? ''

    const scene = new Scene()
    scene.network = await TestNetwork.create(t, scene.stage)
    const flags = { network: anna.env['SWARM_NETWORK'] ?? '', bootstrap: '' }
    const olga = await scene.network.start('olga', 'requester', {}, flags)
    await olga.people.join(invitation, 'anna')
    const mandate = olga.mandates.issue()
    const deputy = await scene.network.start('deputy', 'requester', {}, { ...flags, projectKey: mandate.key })
    await deputy.mandates.adopt(mandate)
    const job = { needs: { ...needs, nodes: 1, ray: NO_RAY }, only: 'anna', waitMs: TIMEOUT_MS }
    t.is(await scene.run(deputy, job), 'succeeded')
    t.regex((await stage.swarm(anna, 'provider', 'history')).stdout, /olga \(deputy\)/)

    const endless = await scene.submit(deputy, { ...job, command: ['sleep', '3600'] })
    await deputy.wait(endless, { until: 'running' })
    await olga.mandates.revoke()
    t.not((await deputy.wait(endless)).outcome?.cause, 'succeeded')
    t.is(await scene.run(deputy, { ...job, waitMs: 0 }), 'not-allowed')
  })
