import type { Terminal } from './terminal.ts'

const SHOWN_EVERY = 1000

/** Returns a function to call for each transaction that is read. It shows the progress. */
export function transactionCounter(terminal: Terminal): () => void {
  let count = 0
  return () => {
    if (++count % SHOWN_EVERY === 0) terminal.progress('reading', count, undefined, 'transactions')
  }
}
