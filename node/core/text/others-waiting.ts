/** `2 jobs of other users wait for its GPUs`, or empty. */
export function othersWaitingText(jobs = 0): string {
  if (jobs === 0) return ''
  return `${jobs === 1 ? "another user's job waits" : `${jobs} jobs of other users wait`} for its GPUs`
}
