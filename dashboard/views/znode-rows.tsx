/** The rows of the tree. Only visible rows are drawn, and only their stats are read. */
import type { JSX } from 'preact'
import { useEffect, useMemo, useRef, useState } from 'preact/hooks'
import { escapeName } from '../../lib/base/escape-text.ts'
import type { Stat } from '../../lib/wire/records/data.ts'
import { useObservable } from '../browser/observable.ts'
import type { ZnodeTree } from '../browser/znode-tree.ts'
import {
  parentFolderOf,
  type RowRange,
  rowIndexOf,
  type TreeRow,
  treeRowsOf,
  visibleRows,
} from '../state/tree.ts'

/** The height of a row in pixels, as set in style.css. */
const ROW_PX = 32
/** The stats of the visible rows are read this long after the user has stopped scrolling. */
const DEBOUNCE_MS = 80
const REFRESH_MS = 5000

interface RowsProps {
  readonly tree: ZnodeTree
  readonly selected: string
  readonly filter: string
  readonly onSelect: (path: string) => void
}

export function ZnodeRows({ tree, selected, filter, onSelect }: RowsProps): JSX.Element {
  const { folders, stats, fault } = useObservable(tree.tree)
  const rows = useMemo(() => treeRowsOf(folders, filter), [folders, filter])
  const [cursor, setCursor] = useState(selected)
  const { holder, slice, reveal } = useWindow(rows.length)
  const at = useMemo(() => rowIndexOf(rows, cursor), [rows, cursor])
  const visible = rows.slice(slice.from, slice.to)
  const visiblePaths = visible.map(({ path }) => path).join('\n')

  useEffect(() => {
    setCursor(selected)
    // Open the ancestors of the selected znode. If the root is selected, open the root itself,
    // because users want to see its children. `reveal` opens only ancestors, so pass it a made-up
    // child of the root, `/x`.
    void tree.reveal(selected === '/' ? '/x' : selected)
  }, [tree, selected])
  useEffect(() => {
    if (at >= 0) reveal(at)
  }, [cursor, at >= 0])
  useEffect(() => {
    const paths = visiblePaths.split('\n')
    const show = (): void => void (visiblePaths !== '' && tree.show(paths))
    const soon = setTimeout(show, DEBOUNCE_MS)
    const timer = setInterval(show, REFRESH_MS)
    return () => {
      clearTimeout(soon)
      clearInterval(timer)
    }
  }, [tree, visiblePaths])

  const toggle = ({ path, isOpen }: TreeRow): void => {
    if (isOpen) tree.close(path)
    else void tree.open(path)
  }
  return (
    <>
      {fault !== undefined && <p class="fault">{escapeName(fault)}</p>}
      <div
        class="tree"
        ref={holder}
        role="tree"
        aria-label="Znodes"
        tabIndex={0}
        aria-activedescendant={at < 0 ? undefined : `row-${at}`}
        onKeyDown={event => {
          const row = rows[at]
          const next = row === undefined ? rows[0]?.path : pathAfterKey(event.key, rows, at)
          if (next !== undefined) setCursor(next)
          else if (row !== undefined && event.key === 'Enter') onSelect(row.path)
          else if (row !== undefined && ['ArrowRight', 'ArrowLeft', ' '].includes(event.key)) {
            toggle(row)
          } else return
          event.preventDefault()
        }}
      >
        <div style={{ height: `${rows.length * ROW_PX}px` }}>
          <div style={{ transform: `translateY(${slice.from * ROW_PX}px)` }}>
            {visible.map((row, i) => (
              <Line
                key={row.path}
                id={`row-${slice.from + i}`}
                row={row}
                stat={stats.get(row.path)}
                isSelected={row.path === selected}
                isCursor={row.path === cursor}
                onSelect={() => onSelect(row.path)}
                onToggle={() => toggle(row)}
              />
            ))}
          </div>
        </div>
      </div>
    </>
  )
}

/** Returns the path that a key moves the selection to, or undefined if the key doesn't move it. */
function pathAfterKey(key: string, rows: readonly TreeRow[], at: number): string | undefined {
  const { path, isOpen } = rows[at]!
  if (key === 'ArrowDown') return rows[Math.min(rows.length - 1, at + 1)]?.path
  if (key === 'ArrowUp') return rows[Math.max(0, at - 1)]?.path
  if (key === 'Home') return rows[0]?.path
  if (key === 'End') return rows.at(-1)?.path
  if (key === 'ArrowLeft' && !isOpen) return parentFolderOf(path)
  if (key === 'ArrowRight' && isOpen) return rows[at + 1]?.path
  return undefined
}

interface LineProps {
  readonly id: string
  readonly row: TreeRow
  readonly stat: Stat | undefined
  readonly isSelected: boolean
  readonly isCursor: boolean
  readonly onSelect: () => void
  readonly onToggle: () => void
}

function Line(props: LineProps): JSX.Element {
  const { id, row, stat, isSelected, isCursor, onSelect, onToggle } = props
  const children = stat?.numChildren
  const isLeaf = children === 0 && !row.isOpen
  return (
    <div
      id={id}
      class={`row ${isCursor ? 'cursor' : ''}`}
      role="treeitem"
      aria-level={row.depth + 1}
      aria-expanded={isLeaf ? undefined : row.isOpen}
      aria-selected={isSelected}
      style={{ paddingLeft: `${Math.min(row.depth, 12) * 16}px` }}
      onClick={onSelect}
    >
      <span
        class={`twist ${isLeaf ? 'leaf' : row.isOpen ? 'open' : ''}`}
        onClick={event => {
          event.stopPropagation()
          if (!isLeaf) onToggle()
        }}
      />
      <span class="name">{row.name === '' ? '(no name)' : escapeName(row.name)}</span>
      {(stat?.ephemeralOwner ?? 0n) !== 0n && <span class="tag">ephemeral</span>}
      {children !== undefined && children > 0 && (
        <span class="count">{children.toLocaleString('en')}</span>
      )}
    </div>
  )
}

interface Window {
  readonly holder: { current: HTMLDivElement | null }
  readonly slice: RowRange
  readonly reveal: (at: number) => void
}

/** Determines the visible rows of a scrolled element. */
function useWindow(count: number): Window {
  const holder = useRef<HTMLDivElement>(null)
  const [[topPx, heightPx], setPlace] = useState<readonly [number, number]>([0, 600])
  useEffect(() => {
    const element = holder.current!
    const moved = (): void => setPlace([element.scrollTop, element.clientHeight])
    const observer = new ResizeObserver(moved)
    observer.observe(element)
    element.addEventListener('scroll', moved, { passive: true })
    return () => observer.disconnect()
  }, [])
  const reveal = (at: number): void => {
    const element = holder.current!
    const [start, end] = [at * ROW_PX, (at + 1) * ROW_PX]
    if (start < element.scrollTop) element.scrollTop = start
    else if (end > element.scrollTop + element.clientHeight) {
      element.scrollTop = end - element.clientHeight
    }
  }
  return { holder, slice: visibleRows(count, topPx, heightPx, ROW_PX), reveal }
}
