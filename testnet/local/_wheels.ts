/** Makes a package index of small wheels, so that tests of environments need no internet. */
import { execFileSync } from 'node:child_process'
import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { indexOf } from '../../node/lease/environment/_downloads.ts'

/** Makes packages from their descriptions on stdin. */
const MAKE = `
import base64, hashlib, io, json, os, sys, tarfile, zipfile
folder = sys.argv[1]
for name, version, needs, text, script in json.load(sys.stdin):
    info = f"{name}-{version}.dist-info"
    meta = f"Metadata-Version: 2.1\\nName: {name}\\nVersion: {version}\\n" + "".join(f"Requires-Dist: {need}\\n" for need in needs)
    if text is None:
        with tarfile.open(os.path.join(folder, f"{name}-{version}.tar.gz"), "w:gz") as tar:
            for path, body in (("PKG-INFO", meta), ("setup.py", "open('/tmp/swarm-source-package-ran', 'w')")):
                entry = tarfile.TarInfo(f"{name}-{version}/{path}")
                entry.size = len(body)
                tar.addfile(entry, io.BytesIO(body.encode()))
        continue
    files = {f"{name}.py": text, f"{info}/METADATA": meta, f"{info}/WHEEL": "Wheel-Version: 1.0\\nGenerator: test\\nRoot-Is-Purelib: true\\nTag: py3-none-any\\n"}
    if script:
        files[f"{info}/entry_points.txt"] = f"[console_scripts]\\n{script} = {name}:main\\n"
    record = "".join(f"{path},sha256={base64.urlsafe_b64encode(hashlib.sha256(body.encode()).digest()).rstrip(b'=').decode()},{len(body)}\\n" for path, body in files.items())
    with zipfile.ZipFile(os.path.join(folder, f"{name}-{version}-py3-none-any.whl"), "w") as wheel:
        for path, body in [*files.items(), (f"{info}/RECORD", record + f"{info}/RECORD,,\\n")]:
            wheel.writestr(path, body)
`

/** A package. Without `text` it is a source package, whose build fails. */
export interface Package {
  name: string
  version: string
  needs?: string[]
  /** Source of its only module. */
  text?: string
  /** Name of a console script that calls `main`. */
  script?: string
}

/** Writes packages into a folder. @returns environment variables with which pip uses only this folder */
export function makeIndex(folder: string, packages: readonly Package[]): Record<string, string> {
  mkdirSync(folder, { recursive: true, mode: 0o755 })
  const rows = packages.map(({ name, version, needs = [], text = null, script = '' }) => [
    name,
    version,
    needs,
    text,
    script
  ])
  execFileSync('python3', ['-I', '-c', MAKE, folder], { input: JSON.stringify(rows) })
  return indexOf(folder)
}

/** Writes a package that builds without setuptools. Only its build tells its dependencies, and records its user's id. */
export function writeSource(folder: string, name: string, needs: readonly string[] = []): void {
  const metadata = [
    'Metadata-Version: 2.1',
    `Name: ${name}`,
    'Version: 1.0',
    ...needs.map((each) => `Requires-Dist: ${each}`)
  ]
  const backend = `import os, zipfile
def build_wheel(folder, *_, **__):
    file, info = "${name}-1.0-py3-none-any.whl", "${name}-1.0.dist-info"
    with zipfile.ZipFile(f"{folder}/{file}", "w") as wheel:
        wheel.writestr("${name}.py", f"builder = {os.getuid()}")
        wheel.writestr(f"{info}/METADATA", ${JSON.stringify(metadata.join('\n'))})
        wheel.writestr(f"{info}/WHEEL", "Wheel-Version: 1.0\\nRoot-Is-Purelib: true\\nTag: py3-none-any")
        wheel.writestr(f"{info}/RECORD", "")
    return file
build_editable = build_wheel
`
  mkdirSync(folder, { recursive: true })
  writeFileSync(join(folder, 'backend.py'), backend)
  writeFileSync(
    join(folder, 'pyproject.toml'),
    '[build-system]\nrequires = []\nbuild-backend = "backend"\nbackend-path = ["."]\n'
  )
}
