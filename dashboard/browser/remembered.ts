import { useState } from 'preact/hooks'

/**
 * Like `useState`, but the value is kept in the browser's history, so that it is still there after
 * Back or a reload. `key` must be unique within a view.
 */
export function useRemembered<T extends string | number>(
  key: string,
  initial: T,
): readonly [T, (value: T) => void] {
  const kept = (): Readonly<Record<string, T>> => Object(history.state) as Record<string, T>
  const [value, setValue] = useState<T>(() => kept()[key] ?? initial)
  const remember = (next: T): void => {
    setValue(next)
    try {
      history.replaceState({ ...kept(), [key]: next }, '')
    } catch {
      // Safari refuses frequent changes of the history. The value still applies to the open view.
    }
  }
  return [value, remember]
}
