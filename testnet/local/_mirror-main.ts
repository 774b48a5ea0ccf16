/** A process with a mirror of Debian for tests: `node _mirror-main.ts PORT`. It prints a line when it can be asked. */
import { createHash } from 'node:crypto'
import { testMirror } from '../../node/files/debian/_mirror.ts'

const GREETS = '#!/bin/sh\necho "$(cat /etc/greet/word) $(greeted)"\n'
/** 40 MB that do not compress, and are the same on every mirror. */
const BALLAST = createHash('shake128', { outputLength: 40_000_000 }).digest()

await testMirror(
  [
    {
      name: 'greet',
      version: '2.1-3',
      fields: { Depends: 'greeted (>= 1.0), bash' },
      files: [
        { path: './usr/bin/greet', content: GREETS, mode: 0o755 },
        { path: './etc/greet/word', content: 'good morning,' },
        // Bids are compared in whole seconds, so the download must take several to count.
        { path: './usr/share/greet/ballast', content: BALLAST },
        // The host has this one too.
        { path: './usr/bin/env', content: '#!/bin/sh\necho replaced\n', mode: 0o755 }
      ]
    },
    { name: 'greeted', files: [{ path: './bin/greeted', content: '#!/bin/sh\necho world\n', mode: 0o755 }] },
    { name: 'bash', fields: { Essential: 'yes' } }
  ],
  Number(process.argv[2])
)
console.log('ready')
