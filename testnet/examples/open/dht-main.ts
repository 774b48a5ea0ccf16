/**
 * One node of a small mock public DHT: `dht-main.ts ADDRESS OTHER…`. It exits when stdin closes. It can run only inside
 * the testnet, since no other host has its address.
 */
import { createSocket } from 'node:dgram'
import { once } from 'node:events'
import DHT from 'bittorrent-dht'
import { verifySignature } from '../../../node/network/p2p/public-dht/client.ts'
import { DHT_PORT } from './public-dht.ts'

const [listenAddress = '', ...peerAddresses] = process.argv.slice(2)
const socket = createSocket('udp4')
const dht = new DHT({ bootstrap: false, socket, verify: verifySignature })
dht.on('error', (error) => {
  console.error(error.message)
  process.exit(1)
})
dht.listen(DHT_PORT, listenAddress)
await once(dht, 'listening')
for (const host of peerAddresses) dht.addNode({ host, port: DHT_PORT })
console.log('ready')
process.stdin.resume().on('end', () => process.exit(0))
