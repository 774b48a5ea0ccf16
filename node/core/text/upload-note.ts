/** Among the sentences on what an upload leaves out, this begins one about something that it does contain. */
export const UPLOAD_WARNING = 'warning: '

/** One of those sentences, as it is printed. */
export function uploadNote(note: string, lead = 'left out'): string {
  return note.startsWith(UPLOAD_WARNING) ? note : `${lead} ${note}`
}
