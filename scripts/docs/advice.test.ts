/** The CLI accepts the commands and flags that its messages advise. */
import { globSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import test from 'ava'
import { transformSync } from 'esbuild'
import { ROOT } from '../root.ts'
import { commandProblem, commandsIn, flagProblems } from './advice.ts'
import { pythonStrings, typeScriptStrings } from './string-literals.ts'

/** What only looks like wrong advice, by a part of its file's path. Most are flags of other programs. */
const EXCEPTIONS: Record<string, RegExp> = {
  slurm: /^--(account|comment|cpus-per-task|export|gpus-per-task|mem|ntasks|partition|signal)$/,
  'lease/environment/': /^--(find-links|hash|pre)$/,
  _swarm_sync: /^--(standalone|nnodes|rdzv-backend)$/,
  'text/end-cause.ts': /^--standalone$/,
  'fields/total.ts': /^--standalone$/,
  'git/history.ts': /^--tags$/,
  'gpu/allocation.ts': /^--pids-limit$/,
  'engines/llama-nodes.ts': /^--ctx-size$/,
  'host/bind-fd.ts': /^--bind-fd$/,
  'work/disk-watch.ts': /^--punch-hole$/,
  'dev/manage.ts': /^--remote$/,
  'fit/features.ts': /^--signal$/,
  'doctor/provider.ts': /^--egress says$/,
  // Not the setting of that name.
  'own-node/dashboard.ts': /^--listen /
}
const HAS_WORDS = /(^|\s)[a-z]+[:,]? /i
const IS_SCRIPT = /"\$[0@]"|\/dev\/null|\bparse_args\(|^(… )?--[\w-]+ --/m

async function problemsIn(messages: string[]): Promise<string[]> {
  const problems = messages.filter((text) => HAS_WORDS.test(text) && !IS_SCRIPT.test(text)).flatMap(flagProblems)
  for (const line of messages.flatMap(commandsIn)) problems.push((await commandProblem(line)) ?? '')
  return problems.filter((problem) => problem !== '')
}

function messagesIn(file: string): string[] {
  const source = readFileSync(join(ROOT, file), 'utf8')
  if (!/swarm [a-z]|--[a-z]/.test(source)) return []
  if (file.endsWith('.py')) return pythonStrings(source)
  return typeScriptStrings(file.endsWith('x') ? transformSync(source, { loader: 'tsx', charset: 'utf8' }).code : source)
}

test.serial('every command and flag in a message is accepted', async (t) => {
  const problems: string[] = []
  let commands = 0
  for (const file of globSync('{node,protocol}/**/*.{ts,tsx,py}', { cwd: ROOT })) {
    if (/\.test\.ts$|\/_[^/]*\.ts$/.test(file)) continue
    const messages = messagesIn(file)
    commands += messages.flatMap(commandsIn).length
    for (const problem of await problemsIn(messages))
      if (!Object.entries(EXCEPTIONS).some(([part, known]) => file.includes(part) && known.test(problem)))
        problems.push(`${file}: ${problem}`)
  }
  t.deepEqual(problems, [], 'correct the message, or list the flag of another program in EXCEPTIONS')
  t.true(commands > 400, `only ${commands} commands were found`)
})

test.serial('wrong advice is found', async (t) => {
  for (const advice of [
    'run `swarm reboot`',
    'try again: swarm job repeat JOB',
    'see `swarm network rotate`',
    'see `swarm status --nodes 2`',
    'see `swarm stop --force --when-idle`',
    'add --more-memory',
    'state its GPUs, or pass --gpus 999',
    'pass one, such as --memory 16',
    'add `--egress lan`',
    'use `swarm start --sandbox none`'
  ]) {
    const source = `// it's a comment\nfail(/['{]/, \`\${f({ a: '}' })}; ${advice.replaceAll('`', '\\`')}\`)`
    t.is((await problemsIn(typeScriptStrings(source))).length, 1, advice)
    t.is((await problemsIn(pythonStrings(`fail(f"{why}; ${advice}")`))).length, 1, advice)
  }
})
