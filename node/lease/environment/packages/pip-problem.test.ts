import test from 'ava'
import { LayerErrorCode } from '../errors.ts'
import { explainPip } from './explain.ts'
import { buildPhase } from './pip.ts'
import { indexVersions, pipProblem } from './pip-problem.ts'
import { hostPaths, parsePipConfig } from './pip-settings.ts'
import { parseReport } from './pip-report.ts'
import { parseRequirements } from './requirements.ts'

const file = parseRequirements('pandas\nclick<7\ndocopt==0.6.2\nseaborn')
const explain = (output: string, more = {}) => explainPip(pipProblem(output), file, more)

test('the error for a clash names the line and the version in Ray’s own environment', (t) => {
  const error = explain(`ERROR: Cannot install click<7 because these package versions have conflicting dependencies.

The conflict is caused by:
    The user requested click<7
    The user requested (constraint) click==8.5.1

To fix this you could try to:
1. loosen the range of package versions you've specified
ERROR: ResolutionImpossible: for help visit https://pip.pypa.io`)
  t.is(error.code, LayerErrorCode.clash)
  t.is(
    error.message,
    "conflicting requirements: requirements, line 2: 'click<7' is required; Ray's own environment has click==8.5.1; if the program does not use Ray, add --ray none"
  )
  t.true(error.isFinal)
  const deep =
    explain(`ERROR: Cannot install seaborn==1 and numpy because these package versions have conflicting dependencies.

The conflict is caused by:
    seaborn 1 depends on numpy<2
    The user requested (constraint) numpy==2.4.6
`)
  t.regex(
    deep.message,
    /conflicting requirements: seaborn 1 depends on numpy<2; Ray's own environment has numpy==2\.4\.6/
  )
})

test('the error for a clash with a constraint names the constraint’s file and line', (t) => {
  const own = parseRequirements('seaborn\n\n# swarm: lines of older.txt\n\n-c NumPy==1.26 ; python_version > "3"\n')
  const clashWith = (constraint: string): string =>
    explainPip(
      pipProblem(`ERROR: Cannot install x because these package versions have conflicting dependencies.

The conflict is caused by:
    seaborn 1 depends on numpy>=2
    The user requested (constraint) ${constraint}
`),
      own
    ).message
  const line = `older.txt, line 2 allows only 'NumPy==1.26 ; python_version > "3"'`
  t.is(clashWith('numpy==1.26'), `conflicting requirements: seaborn 1 depends on numpy>=2; ${line}`)
  t.is(
    clashWith('numpy==1.26,==2.4.6'),
    `conflicting requirements: seaborn 1 depends on numpy>=2; ${line}; Ray's own environment has numpy==2.4.6; if the program does not use Ray, add --ray none`
  )
  t.regex(clashWith('click==8.5.1'), /; Ray's own environment has click==8\.5\.1; .*--ray none$/)
})

const missing = (requirement: string, versions: string): string =>
  `ERROR: Could not find a version that satisfies the requirement ${requirement} (from versions: ${versions})\nERROR: No matching distribution found for ${requirement}`

test('a clash with a constraint of the host is a problem of this host alone', (t) => {
  const error =
    explain(`ERROR: Cannot install torch==2.15.0 because these package versions have conflicting dependencies.
The conflict is caused by:
    The user requested torch==2.15.0
    The user requested (constraint) torch<=2.14.1
`)
  t.is(error.code, LayerErrorCode.clash)
  t.regex(error.message, /this provider’s pip settings allow only torch<=2\.14\.1/)
  t.false(error.isFinal)
})

test('a missing package, a missing version and a package without wheels have different errors', (t) => {
  const none = explain(missing('pandas (from -r /build/requirements.txt (line 1))', 'none'))
  t.is(none.code, LayerErrorCode.missing)
  t.is(none.message, "requirements, line 1: 'pandas': there is no such package in this provider’s index")
  const other = explain(missing('click<7', '8.0, 8.1'), { all: ['8.1', '8.0'] })
  t.is(other.message, "requirements, line 2: 'click<7': no such version; newest available: 8.1, 8.0")
  for (const [requirement, wheels, all] of [
    ['docopt==0.6.2', '0.7', ['0.7', '0.6.2']],
    ['pandas', 'none', ['1.0']]
  ] as const) {
    const source = explain(missing(requirement, wheels), { all })
    t.is(source.code, LayerErrorCode.sourceOnly)
    t.regex(source.message, /line \d: '\S+': only a source distribution exists/)
  }
  const byOther = explain(missing('numpy<2 (from seaborn)', '2.4.6'))
  t.regex(byOther.message, /^requirements: 'numpy<2', needed by seaborn \(line 4\): no such version/)
  t.false(explain(missing('torch==2+cpu', '2'), { isForeign: true }).isFinal, 'another provider’s index may have it')
})

test('an unreachable index, a full disk and unknown errors are problems of this host, and a wrong hash is not', (t) => {
  const cut = `WARNING: Retrying (Retry(total=0, connect=None)) after connection broken by 'NewConnectionError'\n${missing('pandas', 'none')}`
  for (const [output, code] of [
    [cut, LayerErrorCode.unreachable],
    [cut.replace('versions: none', 'versions: 1.0, 1.1'), LayerErrorCode.unreachable],
    ['ERROR: Could not install packages due to an OSError: [Errno 28] No space left on device', LayerErrorCode.full],
    ['Traceback (most recent call last):\n  oh', LayerErrorCode.failed]
  ] as const) {
    const error = explain(output)
    t.is(error.code, code)
    t.false(error.isFinal)
  }
  t.regex(explain(cut).message, /cannot reach its package index; its owner/)
  t.regex(
    explain(cut.replace("Error'", "Error: [Errno 111] Connection refused'")).message,
    /index \(Connection refused\);/
  )
  t.regex(explain('Traceback\n  oh').message, /Its last lines:\nTraceback\n {2}oh/)
  t.notRegex(
    explain('Looking in https://u:p@index.corp/simple\nTraceback').message,
    /index\.corp/,
    'the requester does not see the address of the index'
  )
  const hash = explain(`ERROR: THESE PACKAGES DO NOT MATCH THE HASHES FROM THE REQUIREMENTS FILE. If you have updated …
    docopt==0.6.2 from https://files.pythonhosted.org/docopt.whl:
        Expected sha256 aaa
             Got        bbb`)
  t.is(hash.code, LayerErrorCode.hash)
  t.regex(hash.message, /line 3: 'docopt==0\.6\.2'/)
})

test('versions are read from pip’s output, and its lines become progress for a person', (t) => {
  t.deepEqual(indexVersions('WARNING: x\ndocopt (0.6.2)\nAvailable versions: 0.6.2, 0.6.1\n'), ['0.6.2', '0.6.1'])
  t.deepEqual(indexVersions('ERROR: No matching distribution found'), [])
  t.is(
    buildPhase('Downloading torch-2.13.0-cp311-cp311-linux_x86_64.whl (180.2 MB)'),
    'downloading torch 2.13.0 (180.2 MB)'
  )
  t.is(buildPhase('Processing /opt/wheels/tiny_dep-1.2-py3-none-any.whl'), 'unpacking tiny_dep 1.2')
  t.is(buildPhase('Installing collected packages: a, b'), 'installing 2 packages')
  t.is(buildPhase('  Using cached x'), undefined)
  const uv = ['Downloading py-spy (2.8MiB)', ' Downloaded py-spy', 'Prepared 3 packages in 2s']
  t.deepEqual(uv.map(buildPhase), ['downloading py-spy (2.8 MiB)', 'unpacked py-spy', undefined])
  t.is(buildPhase(' + tqdm==4.70.2'), undefined)
})

test('pip’s report becomes a lock with exact versions and hashes, and only of wheels', (t) => {
  const sha256 = 'c'.repeat(64)
  const report = (url: string, archive: object) =>
    JSON.stringify({
      version: '1',
      install: [{ metadata: { name: 'Tiny_Dep', version: '1.2' }, download_info: { url, archive_info: archive } }]
    })
  const entry = { name: 'tiny-dep', version: '1.2', marker: '', hashes: [sha256] }
  t.deepEqual(parseReport(report('file:///w/tiny_dep-1.2-py3-none-any.whl', { hashes: { sha256 } })), [entry])
  t.deepEqual(parseReport(report('https://h/t.whl', { hash: `sha256=${sha256}` })), [entry], 'older pips')
  t.throws(() => parseReport(report('https://h/t.tar.gz', { hashes: { sha256 } })), {
    code: LayerErrorCode.sourceOnly
  })
  t.throws(() => parseReport(report('https://h/t.whl', {})), { code: LayerErrorCode.failed })
  t.throws(() => parseReport('{"version":"2"}'), { code: LayerErrorCode.failed })
  t.throws(() => parseReport('not json'), { code: LayerErrorCode.failed })
})

test('only index settings of the host are used: variables first, then those for install, then general ones', (t) => {
  const env = parsePipConfig(
    [
      "global.index-url='https://user:secret@index.example/simple'",
      "global.find-links='/opt/wheels\\nfile:///srv/more'",
      "install.timeout='30'",
      "global.timeout='10'",
      ":env:.no-index='1'",
      "global.target='/etc'",
      "download.cert='/x'",
      'nonsense'
    ].join('\n')
  )
  t.deepEqual(env, {
    PIP_INDEX_URL: 'https://user:secret@index.example/simple',
    PIP_FIND_LINKS: '/opt/wheels file:///srv/more',
    PIP_TIMEOUT: '30',
    PIP_NO_INDEX: '1'
  })
  t.deepEqual(
    hostPaths({
      ...env,
      PIP_EXTRA_INDEX_URL: 'file:///opt/pypi/simple/ file:///simple',
      PIP_CERT: '/etc/ssl/x.pem'
    }).sort(),
    ['/opt/pypi', '/opt/wheels', '/simple', '/srv/more']
  )
})
