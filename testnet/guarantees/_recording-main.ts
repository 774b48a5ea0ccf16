/** Runs `swarm` from the sources, and appends all that its node receives over libp2p, decrypted, to `RECEIVED_FILE`. */
import { appendFileSync } from 'node:fs'
import { runCommand } from '../../node/app/cli/entry.ts'
import { noiseCrypto } from '../../node/network/p2p/connections/noise-crypto.ts'

const { chaCha20Poly1305Decrypt: decrypt } = { ...noiseCrypto }
noiseCrypto.chaCha20Poly1305Decrypt = (...args) => {
  const plain = decrypt(...args)
  appendFileSync(process.env['RECEIVED_FILE']!, plain.subarray())
  return plain
}

const argv = process.argv.slice(2)
await runCommand(argv, argv[0] === 'start')
