/**
 * A password or credential from the configuration. It is hidden in logs, errors and JSON; only
 * `reveal` returns the text.
 */
export class Secret {
  readonly #text: string

  constructor(text: string) {
    this.#text = text
  }

  reveal(): string {
    return this.#text
  }

  toString(): string {
    return REDACTED_TEXT
  }

  toJSON(): string {
    return REDACTED_TEXT
  }
}

/** The text that is shown in place of a secret. */
export const REDACTED_TEXT = '(hidden)'
