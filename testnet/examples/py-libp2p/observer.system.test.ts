/** py-libp2p joins real nodes on loopback. */
import { spawn } from 'node:child_process'
import { mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { delimiter, join } from 'node:path'
import ava from 'ava'
import { execa } from 'execa'
import { encodeNetworkInvitation } from '../../../node/core/networks/invitation.ts'
import { newSecret, saveNetworkSecret } from '../../../node/core/networks/networks.ts'
import { DOWNLOAD_MS, downloadPackages } from '../../../node/lease/environment/_downloads.ts'
import { offer } from '../../../node/network/p2p/_net.ts'
import { createIdentity, loadOrCreateIdentity } from '../../../node/network/p2p/identity.ts'
import { advertBody } from '../../../protocol/advert/_adverts.ts'
import { messageTypeId } from '../../../protocol/messages/codec.ts'
import { sealEnvelope } from '../../../protocol/messages/envelope.ts'
import { Running } from '../../local/_running.ts'
import { Stage, test as withRoot } from '../../local/_stage.ts'
import type { NodePlan } from '../../local/plan.ts'

const HERE = import.meta.dirname
const NETWORK = 'lab'
const MAX_OFFERS = 30

// fastecdsa, which py-libp2p depends on, is built from source.
const canBuild = !(await execa('cc', ['-E', '-'], { input: '#include <gmp.h>', reject: false })).failed
// Only a provider with the full sandbox serves everybody, and so stores its advert in the DHT.
const canRun = canBuild && withRoot === ava.serial
const test = canRun ? ava.serial : ava.serial.skip
const NEEDS = '[needs root, WireGuard, Ray, gcc, libgmp-dev]'

let generated = ''
const env = { ...process.env, PYTHONDONTWRITEBYTECODE: '1', PYTHONPATH: '' }
ava.before(async (t) => {
  if (!canRun) return
  t.timeout(DOWNLOAD_MS + 60_000)
  generated = mkdtempSync(join(tmpdir(), 'swarm-py-libp2p-'))
  const requirements = readFileSync(join(HERE, 'requirements.txt'), 'utf8').trim().split('\n')
  const packages = await downloadPackages(requirements, ['fastecdsa', 'python-baseconv', 'varint'])
  env.PYTHONPATH = [HERE, generated, packages].join(delimiter)
  const protoc = ['-m', 'grpc_tools.protoc', '-I../../../proto', `--python_out=${generated}`, 'swarm.proto']
  await execa('python3', protoc, { cwd: HERE, env })
})
ava.after.always(() => rmSync(generated, { recursive: true, force: true }))

for (const secret of [undefined, newSecret()]) {
  test(`${NEEDS} py-libp2p finds an advert and hears an offer, ${secret ? 'with' : 'without'} a secret`, async (t) => {
    const prepare = async (nodes: readonly NodePlan[]): Promise<void> => {
      for (const { dataDir } of nodes) {
        loadOrCreateIdentity(join(dataDir, 'identity.key'))
        if (secret) saveNetworkSecret(dataDir, NETWORK, { secret, addresses: [] })
      }
    }
    const stage = await Stage.up({
      providers: 1,
      requesters: 1,
      isLoopback: true,
      env: () => ({ SWARM_NETWORK: NETWORK }),
      prepare
    })
    t.teardown(() => stage.down())
    const { requester, testnet } = stage
    const provider = testnet.node(0)
    const address = (await testnet.status(requester))?.addrs[0] ?? ''
    const INVITATION = secret ? encodeNetworkInvitation({ name: NETWORK, secret, addresses: [] }) : ''
    const child = spawn('python3', ['observer.py', address, NETWORK, 'cpu'], { cwd: HERE, env: { ...env, INVITATION } })
    t.teardown(() => void child.kill('SIGKILL'))
    const observer = new Running(child)
    await observer.waitFor('stdout', /waiting for an offer/)

    // The first offer may be published before the subscription arrives.
    const jobs: string[] = []
    while (!/^offer/m.test(observer.stdout) && jobs.length < MAX_OFFERS) {
      const { stdout } = await stage.swarm(requester, ...stage.program('', ['--dry-run', '--json']))
      jobs.push(/j-[0-9a-f]{16}/.exec(stdout)?.[0] ?? stdout)
    }
    const { code, stdout, stderr } = await observer.ended
    t.is(code, 0, stderr)
    // Only the DHT has told it the provider's address.
    const peer = stage.peerOf(provider)
    t.true(stdout.includes(`advert '${provider.name}' from ${peer}, stored at ${peer}`), stdout)
    t.true(
      jobs.some((job) => stdout.includes(`offer '${job}' from ${stage.peerOf(requester)}`)),
      `${stdout}${jobs.join()}`
    )
  })
}

const OPEN_EACH = `
import json, sys, observer
for number, data in json.load(sys.stdin):
    try:
        print(observer.open_envelope(bytes.fromhex(data), "${NETWORK}", number)[1].name)
    except ValueError as error:
        print(error)`

test(`${NEEDS} an advert or offer with a changed body or signer fails verification`, async (t) => {
  const { peer, sign } = createIdentity()
  const hex = (data: string | Uint8Array): string => Buffer.from(data).toString('hex')
  const envelopes = [advertBody({ name: 'honest' }), offer('honest')].flatMap((body) => {
    const signed = { from: peer, issuedAt: Date.now(), expiresAt: Date.now() + 600_000, body }
    const sealed = hex(sealEnvelope(signed, { network: NETWORK, sign }))
    const otherBody = sealed.replace(hex('honest'), hex('forged'))
    const otherSigner = sealed.replace(hex(peer), hex(createIdentity().peer))
    return [sealed, otherBody, otherSigner].map((data) => [messageTypeId(body.type), data])
  })
  const { stdout } = await execa('python3', ['-c', OPEN_EACH], { env, input: JSON.stringify(envelopes), lines: true })
  const verdicts = ['honest', 'wrong signature', 'wrong signature']
  t.deepEqual(stdout, [...verdicts, ...verdicts])
})
