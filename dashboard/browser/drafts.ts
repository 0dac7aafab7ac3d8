/** Input that the user has not saved yet. */
import { useLayoutEffect } from 'preact/hooks'

let drafts = 0

export function hasDraft(): boolean {
  return drafts > 0
}

/**
 * A hook that protects unsaved input. While `isChanged` is true, the user must confirm before
 * leaving the view or the page.
 */
export function useDraft(isChanged: boolean): void {
  useLayoutEffect(() => {
    if (!isChanged) return undefined
    const ask = (event: Event): void => event.preventDefault()
    drafts++
    addEventListener('beforeunload', ask)
    return () => {
      drafts--
      removeEventListener('beforeunload', ask)
    }
  }, [isChanged])
}
