/** What every list needs to know about the dashboard's user: who she is, and whom she has banned. */
import { createContext } from 'preact'
import type { PeopleView } from '../../../jobs/people/people.ts'
import type { Live } from '../api.tsx'

export interface Viewer {
  peer: string
  people: Live<PeopleView>
}

export const ViewerContext = createContext<Viewer>({ peer: '', people: {} })
