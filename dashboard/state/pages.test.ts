import { equal } from 'node:assert/strict'
import { test } from 'node:test'
import { PAGE_ROWS, pageStart } from './pages.ts'

test('a page beyond the end of the list becomes the last page', () => {
  for (const [total, page] of [
    [0, 0],
    [PAGE_ROWS, 0],
    [PAGE_ROWS + 1, 1],
    [5 * PAGE_ROWS, 4],
    [9 * PAGE_ROWS, 5],
  ] as const) {
    equal(pageStart(5 * PAGE_ROWS, total), page * PAGE_ROWS, `${total} rows`)
  }
})
