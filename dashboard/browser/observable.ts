/** A value that views subscribe to. */
import { useEffect, useState } from 'preact/hooks'

export class Observable<T extends object | boolean> {
  #value: T
  readonly #listeners = new Set<(value: T) => void>()

  constructor(value: T) {
    this.#value = value
  }

  get value(): T {
    return this.#value
  }

  set(value: T): void {
    if (value === this.#value) return
    this.#value = value
    for (const listener of this.#listeners) listener(value)
  }

  listen(listener: (value: T) => void): () => void {
    this.#listeners.add(listener)
    return () => void this.#listeners.delete(listener)
  }
}

export function useObservable<T extends object | boolean>(observable: Observable<T>): T {
  const [value, setValue] = useState(observable.value)
  useEffect(() => {
    // The value may have changed since the view was drawn.
    setValue(observable.value)
    return observable.listen(setValue)
  }, [observable])
  return value
}
