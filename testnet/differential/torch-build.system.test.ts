/** `--requirements local` with a CUDA build of torch, on a provider that cannot get it from PyTorch's index. */
import { join } from 'node:path'
import { makeWheels, serveIndex } from '../../node/lease/environment/_index.ts'
import { venvFiles } from '../../node/lease/environment/project/local/_environment.ts'
import { NEEDS, siteOf, test } from '../rootless/_test.ts'

const RUN = ['run', '-y', '--gpus=1', '--accept-claimed', '--requirements=local', '--ray=none', '--timeout=bids=50s']
const PROGRAM = ['--', 'python', 'main.py']

for (const problem of ['is unreachable', 'lacks it'])
  test(`${NEEDS} PyPI's build replaces the user's if PyTorch's index ${problem}`, async (t) => {
    t.timeout(600_000)
    const site = siteOf(t)
    const pypi = await serveIndex(
      makeWheels(join(site.shared, 'wheels'), [{ name: 'torch', version: '2.13.0', sizeBytes: 1 }])
    )
    t.teardown(pypi.close)
    const mirror = problem === 'lacks it' ? pypi.settings.PIP_INDEX_URL : `http://127.0.0.1:${site.ports.take()}/whl`
    const env = {
      ...pypi.settings,
      PIP_CONFIG_FILE: '/dev/null',
      // Other tests must not find this torch.
      SWARM_ENVIRONMENTS_DIR: join(site.shared, 'layers'),
      SWARM_CLAIM_GPUS: 'Fake:8GB:1',
      SWARM_PACKAGE_INDEXES: `pytorch=${mirror}`
    }
    const machine = await (await site.root('anna', { env })).start()
    await machine.write({
      ...venvFiles('.venv', [{ name: 'torch', version: '2.13.0+cu126' }], '3.11'),
      'main.py': 'import importlib.metadata, torch\nprint("torch", importlib.metadata.version("torch"))'
    })
    const { code, stdout, stderr } = await machine.swarm(...RUN, ...PROGRAM)
    t.is(code, 0, stderr)
    t.regex(stdout, /^torch 2\.13\.0$/m)
    t.regex(stderr, /PyPI's build of torch instead of yours/)
  })
