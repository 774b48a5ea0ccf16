import { execFileSync } from 'node:child_process'
import { copyFileSync, mkdirSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import test from 'ava'
import { unavailableReason } from '../../machine/privileged/_lab.ts'
import { Sandboxes } from '../../machine/privileged/_sandboxes.ts'
import { attachProblem } from '../../machine/privileged/mounts/attach.ts'
import { makeWheels } from '../environment/_index.ts'
import { findEnvironment } from '../environment/environment.ts'
import { sitePackages } from '../environment/layer-names.ts'
import { replacedPaths } from '../environment/layers/replaced.ts'
import { readOnlyPaths } from './spec.ts'

const environment = await findEnvironment()
const reason =
  environment === undefined ? 'Ray is not installed' : (await unavailableReason()) || ((await attachProblem()) ?? '')
const real = reason === '' ? test.serial : test.serial.skip
const NEEDS = `[needs root, bubblewrap, Linux 5.12${reason === '' ? '' : `: ${reason}`}]`

const sandboxes = new Sandboxes('v')
test.after.always(() => sandboxes.close())

const SCRIPT = `set -e
look() { $1 -c 'import idna, importlib.metadata as m, importlib.util as u
print(*[each.version for each in m.distributions(name="idna")], u.find_spec("idna.core") is not None)'; }
look python
python -c 'import sys, numpy; print(open(sys.prefix + "/share/table.txt").read())'
pip install --quiet --no-index --disable-pip-version-check /work/idna-3.1-*.whl
look python
test ! -e /env/share/table.txt
uv() { sh /work/uv "$@"; }
uv venv --quiet /work/.venv
uv pip install --system --quiet --no-index /work/idna-3.2-*.whl
uv pip install --directory /work --quiet --no-index /work/idna-3.1-*.whl
look python
rm -r /env/bin
look /runtime/bin/python | cut -d ' ' -f 2
cat /layer/share/table.txt`

for (const kind of ['an overlay', 'links'])
  real(`${NEEDS} in a venv of ${kind}, a layer, pip and uv replace packages for the job alone`, async (t) => {
    const managed = environment!
    const site = sitePackages(managed)
    const layer = sandboxes.newFolder()
    const record = [
      'idna/__init__.py',
      'idna-3.0.dist-info/METADATA',
      'idna-3.0.dist-info/RECORD',
      '../../../share/table.txt'
    ]
    const texts = [
      '',
      'Metadata-Version: 2.1\nName: idna\nVersion: 3.0\n',
      record.map((path) => `${path},,\n`).join(''),
      'table'
    ]
    for (const [at, path] of record.entries()) {
      mkdirSync(dirname(join(layer, site, path)), { recursive: true })
      writeFileSync(join(layer, site, path), texts[at] ?? '')
    }
    // A layer belongs to the user of its build.
    execFileSync('chown', ['-R', '4321:4321', layer])
    const wheels = ['3.1', '3.2'].map((version) => ({ name: 'idna', version, sizeBytes: 1 }))
    const { name, names } = await sandboxes.create(
      { argv: ['/bin/sleep', '300'], readOnly: readOnlyPaths(managed), venv: managed.path },
      {
        fill: (folder) => {
          makeWheels(folder, wheels)
          copyFileSync(new URL('../../python/_swarm_bin/uv', import.meta.url), join(folder, 'uv'))
        }
      }
    )
    // No overlay can be mounted without this directory.
    if (kind === 'links') writeFileSync(join(names.folder, 'env-scratch'), '')
    await sandboxes.privileged.attachVenv(name, { path: layer, replaced: await replacedPaths(managed, layer) })
    const env = { PATH: `${managed.path}/bin:/usr/bin:/bin`, HOME: '/ray', OPENBLAS_NUM_THREADS: '1' }
    t.like(await sandboxes.sh(name, SCRIPT, { env }), {
      output: '3.0 False\ntable\n3.1 False\n3.2 False\nTrue\ntable',
      code: 0
    })
  })
