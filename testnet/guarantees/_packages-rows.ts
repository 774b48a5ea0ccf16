/** Each way in which a project declares its environment, with something that a job does not get. */
import { venvFiles } from '../../node/lease/environment/project/local/_environment.ts'
import type { Package } from '../local/_wheels.ts'
import type { Work } from './_workloads.ts'

interface Declaration {
  files: Record<string, string>
  fields?: Work['fields']
  differences: RegExp[]
  /** What is reported, but stops no job. */
  notes?: RegExp[]
}

/** All that the providers' index has, besides setuptools. */
export const INDEX: Package[] = ['1.0', '2.0'].map((version) => ({ name: 'tiny_dep', version, text: '' }))

const PINNED = { 'requirements.txt': 'tiny_dep==1.0\n' }
const SETUP = 'from setuptools import setup\nsetup(name="demo", version="1", py_modules=["main"]'
const locked = (name: string): string => `[[packages]]
name = "${name}"
version = "1.0"
sdist = { name = "${name}-1.0.tar.gz", hashes = { sha256 = "${'a'.repeat(64)}" } }
`
const LOCK = `lock-version = "1.0"\n${locked('tiny-dep')}${locked('tiny-absent')}`

const TABLE = {
  'a pin in requirements.txt': {
    files: { 'requirements.txt': 'tiny_dep==1.5\n' },
    differences: [/^tiny-dep 2\.0 instead of tiny-dep==1\.5 \(requirements\.txt\)$/]
  },
  'a range in pyproject.toml': {
    files: { ...PINNED, 'pyproject.toml': '[project]\nname = "demo"\nversion = "1"\ndependencies = ["tiny_dep>1"]\n' },
    differences: [/^tiny-dep 1\.0 instead of tiny-dep>1 \(pyproject\.toml\)$/]
  },
  'a computed dependency of setup.py': {
    files: { ...PINNED, 'setup.py': `${SETUP}, install_requires=["tiny_" + "absent"])\n` },
    differences: [/^no tiny-absent \(setup\.py\)$/]
  },
  'a dependency in setup.cfg': {
    files: { ...PINNED, 'setup.py': `${SETUP})\n`, 'setup.cfg': '[options]\ninstall_requires = tiny_absent\n' },
    differences: [/^no tiny-absent \(setup\.cfg\)$/]
  },
  'a package of the lock': {
    files: { 'pylock.toml': LOCK },
    differences: [/^no tiny-absent \(pylock\.toml\)$/]
  },
  'the Python version': {
    files: { ...PINNED, '.python-version': '3.8\n' },
    differences: [/^python 3\.\d+\.\d+ instead of python==3\.8\.\* \(\.python-version\)$/]
  },
  'a version that the setup script replaces': {
    files: PINNED,
    fields: { setup: 'pip install --quiet tiny_dep==2.0' },
    differences: [/^tiny-dep 2\.0 instead of tiny-dep==1\.0 \(requirements\.txt\)$/]
  },
  'a version that the local environment has too': {
    files: { 'requirements.txt': 'tiny_dep==1.5\n', ...venvFiles('.venv', [{ name: 'tiny_dep', version: '1.0' }]) },
    differences: [],
    notes: [/^\.venv was not used for tiny-dep/]
  },
  'a version of --with': { files: PINNED, fields: { with: 'tiny_dep==2.0' }, differences: [] }
} satisfies Record<string, Declaration>

export type DeclarationName = keyof typeof TABLE
export const DECLARATIONS: Record<DeclarationName, Declaration> = TABLE
