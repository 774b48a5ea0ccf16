/** A machine in a temporary directory, with a home, a project and the result of a job. */
import fs from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { bytesOf, nameOf } from '../../files/archive/byte-names.ts'
import { applyResult, type ApplyOptions, undoResult } from './apply.ts'
import { writeBaseline } from './baseline.ts'
import type { Decision } from './plan.ts'
import { type JobRecord, writeRecord } from './record.ts'
import type { Undone } from './undo.ts'

/** A path's content. `-> X` is a link, `/` a directory, and a text that starts with `#!` an executable. */
export type Tree = Record<string, string>

export function writeTree(root: string, tree: Tree): void {
  for (const [name, content] of Object.entries(tree)) {
    const path = bytesOf(join(root, name))
    fs.mkdirSync(content === '/' ? path : bytesOf(dirname(join(root, name))), { recursive: true })
    if (content.startsWith('-> ')) fs.symlinkSync(content.slice(3), path)
    else if (content !== '/') fs.writeFileSync(path, content, { mode: content.startsWith('#!') ? 0o755 : 0o644 })
  }
}

/** Lists a directory only if it is empty. */
export function readTree(root: string): Tree {
  const tree: Tree = {}
  const names = fs.readdirSync(root, 'buffer').map(nameOf)
  for (const name of names) {
    const path = bytesOf(join(root, name))
    const info = fs.lstatSync(path)
    const children = info.isDirectory() ? fs.readdirSync(path, 'buffer') : []
    names.push(...children.map((child) => `${name}/${nameOf(child)}`))
    if (info.isSymbolicLink()) tree[name] = `-> ${fs.readlinkSync(path)}`
    else if (info.isFile()) tree[name] = fs.readFileSync(path, 'utf8')
    else if (children.length === 0) tree[name] = '/'
  }
  return tree
}

export class Machine implements Disposable {
  readonly root = fs.realpathSync(fs.mkdtempSync(join(tmpdir(), 'swarm-apply-')))
  readonly dataDir = join(this.root, 'data')
  readonly home = join(this.root, 'home')
  readonly project = join(this.home, 'project')
  readonly tmp = join(this.root, 'tmp')
  #jobs = 0

  constructor(project: Tree = {}) {
    for (const folder of [this.project, this.tmp]) fs.mkdirSync(folder, { recursive: true })
    writeTree(this.project, project)
  }

  /** Records a job, and gives it a result with a directory for each member. */
  async run(members: Tree[], fields: Partial<JobRecord> = {}): Promise<Job> {
    const job = `j-${String(++this.#jobs).padStart(16, '0')}`
    const record = {
      job,
      submittedAt: this.nextFileTime(),
      project: this.project,
      workingDir: this.project,
      home: this.home,
      tmp: this.tmp,
      output: join(this.root, 'results', job),
      searchPath: '/usr/bin',
      isInPlace: true,
      host: '',
      ...fields
    }
    await writeRecord(this.dataDir, record)
    await writeBaseline(this.dataDir, record, {
      included: { paths: [], large: [] },
      without: [],
      repository: undefined
    })
    this.nextFileTime()
    const folders = members.map((tree, index) => {
      const folder = join(record.output, `member-${index}`)
      writeTree(folder, { '.': '/', ...tree })
      return folder
    })
    return new Job(this, record, folders)
  }

  /** Waits until the file system's clock, which is coarse, has passed the present. */
  nextFileTime(): number {
    const now = (): number => {
      fs.utimesSync(this.root, 0, 0)
      return fs.statSync(this.root).ctimeMs
    }
    const before = Date.now() + 1
    while (now() < before);
    return now()
  }

  [Symbol.dispose](): void {
    fs.rmSync(this.root, { recursive: true, force: true })
  }
}

export class Job {
  readonly record: JobRecord
  readonly folders: string[]
  readonly #machine: Machine

  constructor(machine: Machine, record: JobRecord, folders: string[]) {
    this.#machine = machine
    this.record = record
    this.folders = folders
  }

  /** Answers yes by default. */
  async apply(options: Partial<ApplyOptions> = {}): Promise<Decision[]> {
    const { dataDir, home } = this.#machine
    return await applyResult({
      dataDir,
      record: this.record,
      folders: this.folders,
      doubts: [],
      providers: ['anna'],
      isRequested: true,
      findPinned: async () => [],
      env: { HOME: home },
      confirm: async () => true,
      onWait: () => {},
      ...options
    })
  }

  async undo(isDryRun = false): Promise<Undone[]> {
    return await undoResult({ dataDir: this.#machine.dataDir, record: this.record, onWait: () => {} }, isDryRun)
  }
}
