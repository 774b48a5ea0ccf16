import { readFileSync } from 'node:fs'
import { findPackageJSON } from 'node:module'

const { version } = JSON.parse(readFileSync(findPackageJSON(import.meta.url) as string, 'utf8')) as { version: string }

/** The version that simulated nodes report. It has no `-dev`, because message sizes must not change at a release. */
export const SWARM_VERSION = version.replace(/-.*/, '')
