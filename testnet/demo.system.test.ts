import { existsSync } from 'node:fs'
import { join } from 'node:path'
import test from 'ava'
import { execa } from 'execa'
import { MACOS_ENV } from '../node/core/_macos.ts'
import { folderWith } from '../node/core/store/_files.ts'

test('on macOS the demo runs a simulation, and says why', async (t) => {
  const cwd = folderWith(t)
  const bootstrap = join(import.meta.dirname, '../scripts/bootstrap.mjs')
  const { all } = await execa(process.execPath, [bootstrap, 'demo'], { cwd, env: MACOS_ENV, all: true })
  t.regex(all, /Providers need Linux, so this demo simulates them/)
  t.regex(all, /goodput/)
  t.true(existsSync(join(cwd, 'demo-output/report.html')))
})
