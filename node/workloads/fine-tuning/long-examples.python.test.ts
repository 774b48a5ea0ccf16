import { join } from 'node:path'
import test from 'ava'
import { execa } from 'execa'

/** Prepares examples of the given lengths, with a limit of 8 tokens. */
const PROGRAM = `import json, sys, tempfile
from unittest.mock import MagicMock
for name in 'torch swarm tuning.encoder tuning.group'.split():
    sys.modules[name] = MagicMock()
import swarm
from tuning.examples import prepare
lengths, is_resumed = json.loads(sys.argv[1])
files = {name: tempfile.NamedTemporaryFile('w') for name in lengths}
for name, file in files.items():
    print(*lengths[name], sep='\\n', file=file, flush=True)
swarm.data.names, swarm.data.files = files.keys, lambda name: iter([files[name].name])
prepare(MagicMock(encode=lambda length: [([1] * length, [1] * length)]), 8, 0, 0, is_resumed)`

const REFUSED = /^the longest example has 9 tokens.*--max-tokens 9 .*--max-tokens 8 to truncate/
const TRUNCATED = /exceed 8 tokens: 1 truncated/

for (const [title, lengths, MAX_TOKENS, isResumed, expected] of [
  ['examples that fit are used', { training: [8, 3] }, undefined, false, /^examples: 2 for training/],
  ['a long example is refused', { training: [3, 9] }, undefined, false, REFUSED],
  ['a long validation example is refused', { training: [3], validation: [9] }, undefined, false, REFUSED],
  ['--max-tokens truncates a long example', { training: [3, 9] }, '8', false, TRUNCATED],
  ['a resumed run truncates as it did before', { training: [3, 9] }, undefined, true, TRUNCATED]
] as const)
  test(title, async (t) => {
    const args = ['-B', '-c', PROGRAM, JSON.stringify([lengths, isResumed])]
    const cwd = join(import.meta.dirname, 'program')
    const { all, exitCode } = await execa('python3', args, { cwd, env: { MAX_TOKENS }, all: true, reject: false })
    t.regex(all, expected)
    t.is(exitCode, expected === REFUSED ? 1 : 0)
  })
