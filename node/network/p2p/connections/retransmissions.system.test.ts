import { execFile } from 'node:child_process'
import { promisify } from 'node:util'
import test from 'ava'
import { hasPrivilege } from '../../../machine/privileged/capabilities.ts'
import { findTool } from '../../../machine/privileged/host/command.ts'

const run = promisify(execFile)
const nft = findTool('nft')
const it = hasPrivilege() && nft !== undefined ? test : test.skip
const DROP = 'table inet dead { chain input { type filter hook input priority 0; policy drop; }; }'

/** Runs in a network of its own. Sends on a line that has just died, and prints what the kernel counts before and after. */
const PROGRAM = `
import { execFileSync } from 'node:child_process'
import { once } from 'node:events'
import { connect, createServer } from 'node:net'
import { setTimeout as sleep } from 'node:timers/promises'
import { multiaddr } from '@multiformats/multiaddr'
import { retransmissionsTo } from ${JSON.stringify(new URL('retransmissions.ts', import.meta.url).href)}
const server = createServer((socket) => socket.pipe(socket)).listen(0, '127.0.0.1')
await once(server, 'listening')
const { port } = server.address()
const count = () => retransmissionsTo(multiaddr('/ip4/127.0.0.1/tcp/' + port))
const line = connect(port, '127.0.0.1')
line.write('a')
await once(line, 'data')
const before = count()
execFileSync(${JSON.stringify(nft)}, [${JSON.stringify(DROP)}])
line.write('b')
while (count() < 4) await sleep(50)
console.log(JSON.stringify({ before }))
process.exit()
`

it(`[needs root, nftables] the kernel counts what it sends on a dead line`, async (t) => {
  const inside = `ip link set lo up && exec "$0" --input-type=module -e "$1"`
  const { stdout } = await run('unshare', ['--net', 'sh', '-c', inside, process.execPath, PROGRAM], { timeout: 60_000 })
  t.deepEqual(JSON.parse(stdout), { before: 0 })
})
