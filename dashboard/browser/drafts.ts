/** Input that the user has not saved yet. */
import { useLayoutEffect } from 'preact/hooks'

const drafts = new Set<unknown>()

export function hasDraft(): boolean {
  return drafts.size > 0
}

/** Lets the page go to another znode without a question, because the input has just been saved. */
export function forgetDrafts(): void {
  drafts.clear()
}

/**
 * A hook that protects unsaved input. While `isChanged` is true, the user must confirm before
 * leaving the view or the page.
 */
export function useDraft(isChanged: boolean): void {
  useLayoutEffect(() => {
    if (!isChanged) return undefined
    const ask = (event: Event): void => event.preventDefault()
    drafts.add(ask)
    addEventListener('beforeunload', ask)
    return () => {
      drafts.delete(ask)
      removeEventListener('beforeunload', ask)
    }
  }, [isChanged])
}
