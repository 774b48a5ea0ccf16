import { createSocket } from 'node:dgram'
import { once } from 'node:events'
import test from 'ava'
import type { Policy } from './policy.ts'
import { checkProbePort } from './ports.ts'

const onLinux = process.platform === 'linux' ? test : test.skip

onLinux("[needs Linux] path probes go only to a socket of the node's user", async (t) => {
  await using socket = createSocket('udp4').bind(0, '127.0.0.1')
  await once(socket, 'listening')
  const check = (nodeUid: number) => (): void =>
    checkProbePort({ ports: { first: 2000, last: 2001 }, nodeUid } as Policy, socket.address().port)
  const uid = process.getuid?.() ?? 0
  t.notThrows(check(uid))
  t.throws(check(uid + 1), { code: 'bad-argument' })
})
