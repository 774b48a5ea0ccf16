import { randomBytes } from 'node:crypto'
import { once } from 'node:events'
import type { Socket } from 'node:net'
import { PassThrough } from 'node:stream'
import { buffer } from 'node:stream/consumers'
import test from 'ava'
import { MeshPorts } from '../../../network/wireguard/ports.ts'
import { jobName, ownerName, tempFolder, unavailableReason } from '../_lab.ts'
import { createPrivileged } from '../privileged.ts'

const reason = await unavailableReason()
const real = reason === '' ? test.serial : test.serial.skip
const OWN = '100.64.0.1'
const OTHER = '100.64.0.2'
const ECHO = 7

for (const device of ['none', undefined] as const)
  real(`connections become streams ${device ? 'without' : 'beside'} WireGuard [needs root ${reason}]`, async (t) => {
    const state = tempFolder()
    const name = jobName()
    const privileged = createPrivileged({ owner: ownerName('s'), stateDir: state.path, device })
    t.teardown(() => privileged.destroy(name).finally(state.remove))
    await privileged.createNetwork({ name, privateKey: randomBytes(32), listenPort: await new MeshPorts().take() })
    await privileged.assignAddresses(name, [`${OWN}/16`, 'fd00::1/64'])
    let last = new PassThrough()
    const open = async (address: string, port: number): Promise<PassThrough> => {
      if (address !== OTHER || port !== ECHO) throw new Error('closed')
      last = new PassThrough()
      return last
    }
    await privileged.routeStreams(name, ['100.64.0.3'], open)
    await privileged.routeStreams(name, [OTHER], open)

    const sent = randomBytes(4 << 20)
    const echo = await privileged.connect(name, ECHO, OTHER)
    t.deepEqual([echo.localAddress, echo.remoteAddress], [OWN, OTHER])
    t.true(sent.equals(await buffer(echo.end(sent))))

    const listener = await privileged.listen(name, '0.0.0.0', 8000)
    await t.throwsAsync(privileged.connect(name, 8000, OTHER), { message: /ECONNREFUSED/ })
    const [[accepted]] = await Promise.all([once(listener, 'connection'), privileged.connect(name, 8000, OWN, OTHER)])
    t.is((accepted as Socket).remoteAddress, OTHER)
    await t.throwsAsync(privileged.connect(name, 8001, OWN, OTHER), { message: /ECONNREFUSED/ })

    const broken = await privileged.connect(name, ECHO, OTHER)
    last.destroy()
    await t.throwsAsync(buffer(broken), { code: 'ECONNRESET' })

    const resetting = await privileged.connect(name, ECHO, OTHER)
    await new Promise((resolve) => resetting.write('half of it', resolve))
    resetting.resetAndDestroy()
    await once(last, 'error')
    t.false(last.writableEnded)
  })
