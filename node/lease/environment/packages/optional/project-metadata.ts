/**
 * Reads the dependencies that a project's build reports, as for `setup.py`. Uses pip, because uv can only resolve them,
 * not list them.
 */
import * as z from 'zod'
import { singleQuoted } from '../../../../machine/privileged/host/shell-quote.ts'
import { LOCKED_PYTHONS } from '../../python-lock.ts'
import { PIP } from '../pip.ts'
import { readFormat } from '../pylock.ts'
import { normalName } from '../requirements.ts'

/**
 * Sets a dummy project version. The upload has no `.git` to derive one from, and the version does not affect the
 * dependencies.
 */
export const DUMMY_VERSION_ENV = 'SETUPTOOLS_SCM_PRETEND_VERSION=0 PBR_VERSION=0'

/** Evaluates the markers for this host, and expands extras that refer to the project itself. */
const READ_REPORT_SCRIPT = `import json, platform, sys
from packaging.requirements import Requirement
from packaging.specifiers import SpecifierSet
from packaging.utils import canonicalize_name
minors, *asked = sys.argv[1:]
with open("project.json") as file: metadata = json.load(file)["install"][0]["metadata"]
extras, found = ["", *asked], {}
for extra in extras:
    for each in map(Requirement, metadata.get("requires_dist", [])):
        if each.marker and not each.marker.evaluate({"extra": extra}): continue
        if canonicalize_name(each.name) == canonicalize_name(metadata["name"]):
            extras.extend(each.extras.difference(extras))
            continue
        has_url, each.url, each.marker = bool(each.url), None, None
        found[str(each)] = {"name": each.name, "line": str(each), "hasUrl": has_url}
accepted = SpecifierSet(metadata.get("requires_python", ""))
unmet = {"range": str(accepted), "fitting": [each for each in minors.split() if f"{each}.99" in accepted]}
python = {} if platform.python_version() in accepted else {"unmetPython": unmet}
print(json.dumps({"name": metadata["name"], "dependencies": list(found.values()), **python}))`

const Name = z.string().transform(normalName)
/** `line` excludes the URL and the marker. */
const Dependency = z.object({ name: Name, line: z.string(), hasUrl: z.boolean() })
export type Dependency = z.infer<typeof Dependency>

const ProjectMetadata = z.object({
  name: Name,
  dependencies: z.array(Dependency),
  /** Set if the project does not support this Python. `fitting` lists the minor versions that it supports. */
  unmetPython: z.object({ range: z.string(), fitting: z.array(z.string()) }).optional()
})
export type ProjectMetadata = z.infer<typeof ProjectMetadata>

/** The script runs the project's code, so it must run in the job's own sandbox. */
export function metadataScript(dir: string, extras: readonly string[]): string {
  const flags = '--quiet --dry-run --no-deps --use-pep517 --ignore-installed --ignore-requires-python'
  const args = [LOCKED_PYTHONS.join(' '), ...extras].map(singleQuoted).join(' ')
  return `${DUMMY_VERSION_ENV} ${PIP} install ${flags} --report project.json ${singleQuoted(dir)} &&
exec "$0" -I -c '${READ_REPORT_SCRIPT}' ${args}`
}

/** @throws LayerError failed */
export function metadataIn(output: string): ProjectMetadata {
  const json = output.split('\n').findLast((line) => line.startsWith('{')) ?? ''
  return readFormat(ProjectMetadata, json, "the project's metadata")
}
