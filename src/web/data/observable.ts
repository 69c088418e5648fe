import { useLayoutEffect, useState } from 'preact/hooks'

/** An observable value that lives outside the components and notifies them when it changes. */
export class Observable<Value> {
  #value: Value
  readonly #listeners = new Set<() => void>()

  constructor(value: Value) {
    this.#value = value
  }

  get value(): Value {
    return this.#value
  }

  set(value: Value): void {
    this.#value = value
    for (const listener of this.#listeners) listener()
  }

  subscribe(listener: () => void): () => void {
    this.#listeners.add(listener)
    return () => this.#listeners.delete(listener)
  }
}

export function useObservable<Value>(observable: Observable<Value>): Value {
  const [, rerender] = useState({})
  useLayoutEffect(() => observable.subscribe(() => rerender({})), [observable])
  return observable.value
}
