/** Shared by the programs that take a node's place. Their arguments: a scenario, and those that `monitorOf` adds. */
import { randomBytes } from 'node:crypto'
import { mkdirSync } from 'node:fs'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import { jobName, sandboxSpec } from '../../_lab.ts'
import type { BuildSpec, ExecSpec, SandboxSpec } from '../../verbs.ts'
import { connectMonitor } from './client.ts'

export const [scenario = '', root = ''] = process.argv.slice(2)
export const port = Number(process.argv[4])
export const dataDir = join(root, 'data')
export const verbs = connectMonitor(scenario === 'streams' ? { device: 'none' } : {})

export function newDirectory(kind: string): string {
  const path = join(dataDir, kind, jobName())
  mkdirSync(path, { mode: 0o755 })
  return path
}

export async function newNetwork(): Promise<string> {
  const name = jobName()
  await verbs.createNetwork({ name, privateKey: randomBytes(32), listenPort: port })
  return name
}

export function sandbox(name: string, changes: Partial<SandboxSpec> = {}): SandboxSpec {
  return sandboxSpec(name, newDirectory('work'), changes)
}

export function program(script: string): ExecSpec {
  return { argv: ['/bin/sh', '-c', script], env: { PATH: '/usr/bin:/bin' }, cwd: '/ray', stdout: 'pipe' }
}

export function build(script: string): BuildSpec {
  const { name, limits } = sandboxSpec(jobName(), '/')
  const { argv, env } = program(script)
  const folder = newDirectory('layers')
  const logFile = join(newDirectory('layers'), 'log')
  return { name, limits, argv, env, folder, logFile, readOnly: [], isOffline: true }
}

export async function output(name: string, script: string): Promise<string> {
  return await text((await verbs.exec(name, program(script))).stdout!)
}
