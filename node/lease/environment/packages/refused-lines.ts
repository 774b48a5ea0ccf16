/** Says why a line of a requirements file is not accepted, and what to do instead. */

const INDEX = 'it names a package index, and each provider uses its own (pip.conf): delete the line'
const WHEELS = 'providers prefer wheels, and build other packages with default options: delete the line'

/** Options of pip, by all their names. */
const OPTIONS: ReadonlyArray<readonly [names: readonly string[], reason: string]> = [
  [
    ['-e', '--editable'],
    'it installs a local directory: delete the line. The working directory is uploaded anyway, including the packages in its src directory'
  ],
  [['-i', '--index-url', '--pypi-url', '--extra-index-url', '--no-index', '--trusted-host'], INDEX],
  [['-f', '--find-links'], 'it names a package location, and each provider has its own (pip.conf): delete the line'],
  [['--only-binary', '--prefer-binary', '--no-binary', '--no-build-isolation', '--config-settings'], WHEELS],
  [['--global-option', '--install-option', '--build-option', '--use-pep517', '--no-use-pep517'], WHEELS],
  [['--require-hashes'], 'hashes are checked wherever a line has one: delete the line'],
  [['--pre'], 'pin the version you want instead, like torch==2.14.0rc1'],
  [
    ['-r', '--requirement', '-c', '--constraint'],
    'the requester must inline that file, but runs an older version of Swarm'
  ]
]

/** Why an option is refused. */
export function optionProblem(text: string): string {
  if (/^(-r|--requirement|-c|--constraint)$/.test(text)) return 'it names no file: add one, or delete the line'
  const [word = ''] = text.split(/[\s=]/, 1)
  const isNamed = (name: string): boolean =>
    word === name || (/^-[a-z]$/.test(name) && !word.startsWith('--') && word.startsWith(name))
  const known = OPTIONS.find(([names]) => names.some(isNamed))
  return known?.[1] ?? 'pip options are not accepted: delete the line'
}

/** Why a line is refused that is no requirement. */
export function lineProblem(text: string): string {
  if (/@\s*file:/.test(text))
    return 'a local path on the machine that generated the file; pin the version, like numpy==2.4.6. `pip list --format=freeze` does so'
  if (/[@/\\]/.test(text) || /\.(whl|tar\.gz|zip)$/.test(text) || /^\.(\[|$)/.test(text))
    return 'a URL or path: packages come from each provider’s own index; put wheels into the working directory'
  return 'not a requirement; use lines like numpy, pandas>=2 or torch==2.13.0'
}
