/** Makes a tiny conda channel, so that tests need no public one. */
import { execFileSync } from 'node:child_process'

const MAKE = `
import hashlib, io, json, pathlib, platform, sys, tarfile
root, packages = pathlib.Path(sys.argv[1]), json.load(sys.stdin)
subdir = {"x86_64": "linux-64", "aarch64": "linux-aarch64"}[platform.machine()]
for name in (subdir, "noarch"):
    (root / name).mkdir(parents=True)
records = {}
for package in packages:
    files = package.pop("files")
    about = {"build": "0", "build_number": 0, "depends": [], "subdir": subdir, **package}
    paths = [{"_path": path, "path_type": "hardlink", "file_mode": "text", "prefix_placeholder": "/placeholder"} for path in files]
    files.update({"info/index.json": json.dumps(about), "info/paths.json": json.dumps({"paths_version": 1, "paths": paths})})
    file = root / subdir / "{name}-{version}-0.tar.bz2".format(**about)
    with tarfile.open(file, "w:bz2") as tar:
        for path, text in files.items():
            entry = tarfile.TarInfo(path)
            entry.size, entry.mode = len(text), 0o755
            tar.addfile(entry, io.BytesIO(text.encode()))
    records[file.name] = {**about, "size": file.stat().st_size, "sha256": hashlib.sha256(file.read_bytes()).hexdigest()}
(root / subdir / "repodata.json").write_text(json.dumps({"packages": records}))
(root / "noarch/repodata.json").write_text('{"packages": {}}')
`

export interface CondaPackage {
  name: string
  version: string
  depends?: string[]
  /** `/placeholder` in them becomes the prefix. */
  files: Record<string, string>
}

export function makeChannel(folder: string, packages: readonly CondaPackage[]): void {
  execFileSync('python3', ['-I', '-c', MAKE, folder], { input: JSON.stringify(packages) })
}

/** A Python with pip, which link scripts make from the provider's own. */
export function pythonPackages(minor: string): CondaPackage[] {
  const site = `lib/python${minor}/site-packages`
  return [
    {
      name: 'python',
      version: `${minor}.0`,
      files: { 'bin/.python-post-link.sh': '$SWARM_ROOT/runtime/bin/python -m venv --without-pip "$PREFIX"' }
    },
    {
      name: 'pip',
      version: '1',
      depends: ['python'],
      files: { 'bin/.pip-post-link.sh': `mkdir -p ${site} && ln -s $SWARM_ROOT/runtime/${site}/pip ${site}` }
    }
  ]
}
