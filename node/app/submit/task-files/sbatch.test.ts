import { join } from 'node:path'
import test from 'ava'
import { projectFolder } from '../../../lease/environment/project/_project.ts'
import { convert } from './convert.ts'

test('#SBATCH lines have quotes and comments, and an open quote is refused', (t) => {
  const converted = (line: string) => {
    const dir = projectFolder(t, { 'a.sh': `#!/bin/sh\n#SBATCH ${line}\nls\n` })
    return convert('Slurm', join(dir, 'a.sh'), { flags: { workingDir: dir }, args: [], variables: {}, own: {} })
  }
  t.like(converted(`-p "gpu #1" -N2# it's not -N3`), { job: { nodes: 2 }, refusals: [] })
  t.regex(converted("-J bob's").refusals.join(), /a\.sh:2: it has an unclosed quote/)
})
