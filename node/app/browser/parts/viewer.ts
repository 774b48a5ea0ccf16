/** What every list needs to know about the dashboard's user: who she is, and whom she has banned. */
import { createContext } from 'preact'
import type { PeopleView } from '../../../jobs/people/people.ts'
import type { Live } from '../api.tsx'

export interface Viewer {
  peer: string
  /** Her name in a managed network. */
  member?: string | undefined
  people: Live<PeopleView>
}

export const ViewerContext = createContext<Viewer>({ peer: '', people: {} })
