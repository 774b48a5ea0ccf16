/** Runs a test cluster and a requester node until this process exits. */
import { mkdir, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { singleQuoted } from '../../../node/machine/privileged/host/shell-quote.ts'
import { Kubernetes, kubernetesMissing } from './cluster.ts'
import { IMAGE } from './images.ts'

const missing = kubernetesMissing()
if (missing.length > 0) throw new Error(`a cluster needs ${missing.join(', ')}: see testnet/README.md`)

const cluster = await Kubernetes.start()
const laptop = await (await cluster.laptop()).start()
const bin = join(cluster.folder, 'bin')
// Entering a mount namespace resets the working directory.
const PWD = '"$PWD"'
const commands = {
  kubectl: cluster.command('env', '-C', PWD, 'kubectl'),
  helm: cluster.command('env', '-C', PWD, 'helm'),
  swarm: laptop.command(['swarm'])
}
await mkdir(bin)
for (const [name, argv] of Object.entries(commands)) {
  const quotedArgs = argv.map((word) => (word === PWD ? word : singleQuoted(word)))
  await writeFile(join(bin, name), `#!/bin/sh\nexec ${quotedArgs.join(' ')} "$@"\n`, { mode: 0o755 })
}
console.log(`export PATH=${bin}:$PATH`)
console.log(`# The image is ${IMAGE}, and swarm runs in ${laptop.place.project}. To end: kill ${process.pid}`)
