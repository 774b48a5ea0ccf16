/** The guides about training, on two providers. */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import type { LogEvent } from '../../../node/core/events/events.ts'
import { DOWNLOAD_MS } from '../../../node/lease/environment/_downloads.ts'
import { buildEnvironment, buildDetectedEnvironment } from '../../../testnet/examples/runner/environment.ts'
import { ROOT } from '../../root.ts'
import { pagesOn, type Reader } from '../_reader.ts'
import { codeBlocks } from '../markdown.ts'

const read = (file: string): string => readFileSync(join(ROOT, file), 'utf8')
const firstBlock = (page: string, language: string): string =>
  codeBlocks(read(page)).find((block) => block.language === language)?.text ?? ''

/** Declares the reader's packages and builds their environment, since the providers reach no index. */
async function install({ t, at }: Reader, requirements: string, command: string): Promise<void> {
  t.timeout(DOWNLOAD_MS)
  at().save('requirements.txt', requirements)
  await buildDetectedEnvironment(
    join(at().home, 'project'),
    command.split(' '),
    () => {},
    AbortSignal.timeout(DOWNLOAD_MS)
  )
}

async function prepareDdp(reader: Reader): Promise<void> {
  reader.at().save('train.py', firstBlock('docs/guides/torchrun.md', 'python'))
  await install(reader, read('testnet/examples/torchrun/requirements.txt'), 'torchrun train.py')
}

/** Kills the provider of the next job once its checkpoint has been backed up. */
async function crashAfterCheckpoint({ stage }: Reader): Promise<void> {
  const { requester } = stage
  const earlier = new Set(stage.history(requester).map(({ job }) => job))
  // A complete backup has the file, the list that names it, and their directory.
  const isBackup = ({ event, job, files }: LogEvent): boolean =>
    event === 'storage:copied' && Number(files) > 2 && !earlier.has(job)
  const { peer } = await stage.event(requester, isBackup, 'a backup')
  await stage.testnet.kill(stage.byPeer(peer))
}

const page = pagesOn({ providers: ['anna', 'ben'] })

page('docs/guides/ray-programs.md')

page('docs/guides/studies.md', {
  // The block has no title, so that the test of the study schema finds it too.
  prepare: ({ at }) => at().save('study.yaml', firstBlock('docs/guides/studies.md', 'yaml'))
})

page('docs/guides/shared-files.md')
page('docs/guides/torchrun.md', {
  prepare: prepareDdp,
  before: {
    'mpi.txt': async ({ at }) => {
      at().save('mpi.txt', 'mpi4py\nmpich==4.3.2\n')
      await buildEnvironment(join(at().home, 'project', 'mpi.txt'))
    }
  }
})

page('docs/guides/slow-links.md', {
  prepare: async (reader) => {
    await prepareDdp(reader)
    // `--sync` runs without Ray, which is another environment.
    await buildEnvironment(join(reader.at().home, 'project', 'requirements.txt'), undefined, undefined, true)
  }
})

page('docs/guides/monitoring.md', {
  before: {
    'python fit.py': async (reader) => await install(reader, 'tensorboardX==2.6.4\n', 'python fit.py'),
    'swarm.report': async ({ at }) => await at().run('rm requirements.txt'),
    'torchrun train.py': prepareDdp
  }
})

page('docs/guides/fault-tolerance.md', {
  // Only the epoch of the crash takes time.
  replace: { 'time.sleep(60)': 'time.sleep(600 if (done, epoch) == (0, 2) else 0)' },
  prepare: (reader) => void crashAfterCheckpoint(reader).catch(reader.t.log)
})
