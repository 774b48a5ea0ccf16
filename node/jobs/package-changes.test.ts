import test from 'ava'
import { truncateOutput } from '../../protocol/provider/gang/exits.ts'
import { CHECK_DONE, CHECK_PENDING } from '../files/transfer/log-notes.ts'
import { strictError } from '../lease/environment/check/findings.ts'
import { CHANGES_NOTE, PROJECT_NOTE } from '../lease/environment/layer-names.ts'
import { packageChanges } from './package-changes.ts'

async function changesIn(chunks: string[], view: object = {}): Promise<string[]> {
  const logs = (): unknown => chunks.map((text) => ({ bytes: Buffer.from(text) }))
  return await packageChanges({ logs, findJob: async () => view } as never, 'j-1')
}

const SIX = 'six 2 instead of six==1 (uv.lock)'

test('differences are found behind the long output of a setup script, and not in that of the program', async (t) => {
  const chunks = [
    `(rank 0, ip=100.64.0.1) ${CHECK_PENDING}\n`,
    'compiling\n'.repeat(10_000),
    `done\n${CHANGES_NOTE}${SIX.slice(0, 9)}`,
    `${SIX.slice(9)}\n${CHECK_DONE}\n${CHANGES_NOTE}no program\n`
  ]
  t.deepEqual(await changesIn(chunks), [SIX])
})

test('a project that is not installed is listed once, with the reason', async (t) => {
  const log = `${PROJECT_NOTE}its build failed\n${CHANGES_NOTE}the project itself is not installed\n`
  t.deepEqual(await changesIn([log]), ['the project itself is not installed: its build failed'])
})

test('a strict job that has failed has no log, and lists its differences all the same', async (t) => {
  const reported = async (differences: string[]) => {
    const { message: detail, diagnosis } = strictError(differences)
    return await changesIn([], { outcome: truncateOutput({ detail, ...(diagnosis && { diagnosis }), lastLines: [] }) })
  }
  const marked = 'a 2 instead of a==1 ; os_name == "posix"'
  t.deepEqual(await reported([SIX, marked]), [SIX, marked])
  const changes = await reported(Array.from({ length: 500 }, (_, at) => `no p${at}`))
  t.is(changes.at(-1), `and ${501 - changes.length} more`)
})
