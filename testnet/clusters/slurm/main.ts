/**
 * Runs a Slurm cluster for manual testing. Writes one wrapper script per machine into a directory, to run commands
 * there.
 */
import { once } from 'node:events'
import { mkdir, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { singleQuoted } from '../../../node/machine/privileged/host/shell-quote.ts'
import { SlurmCluster, slurmMissing } from './cluster.ts'

const [directory] = process.argv.slice(2)
if (directory === undefined) throw new Error('usage: main.ts DIRECTORY')
if (slurmMissing().length > 0) throw new Error(`this needs ${slurmMissing().join(', ')}`)

const cluster = await SlurmCluster.start()
try {
  const commands = {
    student: (await cluster.student()).command([]),
    laptop: (await cluster.laptop()).command([]),
    login: cluster.login.enter(),
    compute: cluster.compute.enter(),
    outside: cluster.outside.enter()
  }
  await mkdir(directory, { recursive: true })
  for (const [name, argv] of Object.entries(commands)) {
    const quotedArgs = argv.map(singleQuoted)
    await writeFile(join(directory, name), `#!/bin/sh\nexec ${quotedArgs.join(' ')} "$@"\n`, { mode: 0o700 })
  }
  process.stdout.write(`ready: try \`${directory}/student sinfo\`. End it with Ctrl-C or \`kill ${process.pid}\`.\n`)
  await Promise.race([once(process, 'SIGINT'), once(process, 'SIGTERM')])
} finally {
  await cluster.close()
}
