/** The pages on maps, pipelines, task files and the two clients. */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { clientPath } from '../../../node/python/_client-path.ts'
import { ROOT } from '../../root.ts'
import { pagesOn } from '../_reader.ts'
import { codeBlocks } from '../markdown.ts'

const TYPESCRIPT = 'docs/guides/typescript.md'
const page = pagesOn({ hasGpus: true })

page('docs/guides/map.md', {
  prepare: ({ at }) => {
    at().save('books/a.txt', 'It was a dark\nand stormy night.\nThe rain fell\nin torrents.\n')
    at().save('books/b.txt', 'Once upon a time\n')
  }
})

page('docs/guides/pipelines.md')
page('docs/guides/task-files.md')
page('docs/start/move-a-job.md')

page('docs/guides/python.md', {
  prepare: async ({ at }) => await at().run(`export PYTHONPATH='${await clientPath()}' PYTHONDONTWRITEBYTECODE=1`)
})

// The client comes from this checkout. scripts/package.system.test.ts compiles the page against the packed one.
page(TYPESCRIPT, {
  prepare: ({ at }) => {
    const [program] = codeBlocks(readFileSync(join(ROOT, TYPESCRIPT), 'utf8'))
    at().save('main.mjs', program?.text ?? '')
    at().save('train.py', 'print("loss 0.25")\nopen("model.txt", "w").write("weights")\n')
    at().save('~/node_modules/swarm/package.json', JSON.stringify({ exports: { './client': './client.mjs' } }))
    at().save('~/node_modules/swarm/client.mjs', `export * from '${join(ROOT, 'node/app/client/index.ts')}'`)
  }
})
