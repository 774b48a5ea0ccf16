/**
 * The project keys that this node's owner has created. Once a key is revoked, its `untold` field lists the machines
 * that have not been notified yet.
 */
import type * as z from 'zod'
import type { PeerId } from '../../../protocol/messages/messages.ts'
import { PeopleError, PeopleErrorCode } from '../people/errors.ts'
import type { ProjectSchema } from './schema.ts'
import { writeState, readState } from '../../core/state/state-files.ts'

export type OwnProject = z.infer<typeof ProjectSchema>

export class OwnProjects {
  readonly #file: string
  readonly #now: () => number
  #projects: OwnProject[]

  constructor(file: string, now: () => number) {
    this.#file = file
    this.#now = now
    this.#projects = readState<{ projects: OwnProject[] }>(file, 'projects.json')?.projects ?? []
  }

  /** The projects whose keys are valid. */
  get view(): OwnProject[] {
    return this.#projects.filter(({ untold, endsAt }) => untold === undefined && endsAt > this.#now())
  }

  /** The revoked, unexpired projects for which some machines still have to be notified. */
  get withdrawn(): OwnProject[] {
    return this.#projects.filter(({ untold = [], endsAt }) => untold.length > 0 && endsAt > this.#now())
  }

  /** @throws PeopleError if the name is taken */
  add(project: OwnProject): void {
    if (this.view.some(({ name }) => name === project.name))
      throw new PeopleError(
        PeopleErrorCode.taken,
        `a project named ${project.name} already exists; choose another name, or revoke its key first: swarm project remove ${project.name}`
      )
    this.#save([...this.#projects, project])
  }

  /** @throws PeopleError if there is none with this name */
  withdraw(name: string): OwnProject {
    const project = this.view.find((each) => each.name === name)
    if (project === undefined) {
      const names = this.view.map((each) => each.name).join(', ')
      throw new PeopleError(
        PeopleErrorCode.unknown,
        `there is no project ${name}${names === '' ? '; create one with `swarm project add NAME`' : `; there are ${names}`}`
      )
    }
    const withdrawn = { ...project, untold: project.machines.map(({ peer }) => peer) }
    this.#replace(withdrawn)
    return withdrawn
  }

  /** Records that a machine has been notified of a key's revocation. */
  markNotified(id: PeerId, peer: PeerId): void {
    const project = this.#projects.find((each) => each.id === id)
    if (project?.untold === undefined) return
    this.#replace({ ...project, untold: project.untold.filter((each) => each !== peer) })
  }

  #replace(project: OwnProject): void {
    this.#save(this.#projects.map((each) => (each.id === project.id ? project : each)))
  }

  #save(projects: OwnProject[]): void {
    const unexpired = projects.filter(({ endsAt }) => endsAt > this.#now())
    writeState(this.#file, { projects: unexpired })
    this.#projects = unexpired
  }
}
