/**
 * Charts one metric for all members. A table below the chart shows the current values, and lets the
 * user select the metric.
 */
import type { JSX } from 'preact'
import { useEffect, useRef, useState } from 'preact/hooks'
import uPlot from 'uplot'
import { useRemembered } from '../browser/remembered.ts'
import { isComplete, type LiveEnsembleState } from '../state/live.ts'
import {
  chartColumns,
  clockTime,
  formatFigure,
  METRICS,
  type Metric,
  type MetricName,
  reportedMetrics,
} from '../state/load.ts'

const COLORS = 8
const HEIGHT_PX = 320
const SPAN_MIN_SECONDS = 60

export function LoadView({ live }: { readonly live: LiveEnsembleState }): JSX.Element {
  const [name, setName] = useRemembered<MetricName>('metric', 'requests')
  const { members, samples } = live
  const isOutdated = live.link === 'lost'
  const ids = members.map(({ id }) => id)
  const metric: Metric = METRICS[name]
  return (
    <section class="load">
      <h1>{metric.name}</h1>
      {isComplete(live) && members.every(member => metric.of(member) === null) && (
        <p class="gap">No data: no member is currently reporting this metric.</p>
      )}
      <Chart ids={ids} metric={metric} samples={samples} />
      <div class="scroll">
        <table class={`figures ${isOutdated ? 'outdated' : ''}`}>
          <thead>
            <tr>
              <th scope="col">{isOutdated ? 'Outdated' : 'Now'}</th>
              {ids.map((id, i) => (
                <th key={id} scope="col">
                  <i class={`swatch s${i % COLORS}`} /> {id > 0 && <span class="word">Member</span>}{' '}
                  {id > 0 ? id : 'This server'}
                </th>
              ))}
            </tr>
          </thead>
          <tbody>
            {reportedMetrics(members).map(key => (
              <tr key={key} class={key === name ? 'chosen' : ''}>
                <th scope="row">
                  <button type="button" aria-pressed={key === name} onClick={() => setName(key)}>
                    {METRICS[key].name}
                  </button>
                </th>
                {members.map(member => (
                  <td key={member.id}>
                    {formatFigure(METRICS[key].of(member), METRICS[key].unit)}
                  </td>
                ))}
              </tr>
            ))}
          </tbody>
        </table>
      </div>
    </section>
  )
}

interface ChartProps {
  readonly ids: readonly number[]
  readonly metric: Metric
  readonly samples: LiveEnsembleState['samples']
}

function Chart({ ids, metric, samples }: ChartProps): JSX.Element {
  const holder = useRef<HTMLDivElement>(null)
  const plot = useRef<uPlot | undefined>(undefined)
  const isDark = useDark()
  const data = chartColumns(samples, ids, metric) as unknown as uPlot.AlignedData
  useEffect(() => {
    const element = holder.current!
    const made = new uPlot(optionsOf(element, ids, metric), data, element)
    plot.current = made
    const observer = new ResizeObserver(() => {
      made.setSize({ width: element.clientWidth, height: HEIGHT_PX })
    })
    observer.observe(element)
    return () => {
      observer.disconnect()
      made.destroy()
    }
  }, [ids.join(), metric, isDark])
  useEffect(() => plot.current?.setData(data), [samples])
  return <div class="chart" ref={holder} role="img" aria-label={`${metric.name} of all members`} />
}

function optionsOf(element: HTMLElement, ids: readonly number[], metric: Metric): uPlot.Options {
  const style = getComputedStyle(element)
  const color = (name: string): string => style.getPropertyValue(name).trim()
  const axis = {
    stroke: color('--soft'),
    grid: { stroke: color('--line'), width: 1 },
    ticks: { stroke: color('--line'), width: 1 },
  }
  return {
    width: element.clientWidth,
    height: HEIGHT_PX,
    legend: { show: false },
    cursor: { y: false },
    scales: {
      x: { range: (_, min, max) => [Math.min(min, max - SPAN_MIN_SECONDS), max] },
      y: { range: (_, __, max) => [0, Math.max(1, max * 1.1)] },
    },
    axes: [
      // Show only the time of day. The chart covers just ten minutes, and phones have no space for
      // a date.
      { ...axis, space: 90, values: (_, ticks) => ticks.map(tick => clockTime(tick * 1000)) },
      {
        ...axis,
        size: 72,
        values: (_, ticks) => ticks.map(tick => formatFigure(tick, metric.unit)),
      },
    ],
    series: [
      {},
      ...ids.map((id, i) => ({
        label: `Member ${id}`,
        stroke: color(`--s${i % COLORS}`),
        width: 2,
        points: { show: false },
      })),
    ],
  }
}

function useDark(): boolean {
  const [isDark, setDark] = useState(() => matchMedia('(prefers-color-scheme: dark)').matches)
  useEffect(() => {
    const query = matchMedia('(prefers-color-scheme: dark)')
    const changed = (): void => setDark(query.matches)
    query.addEventListener('change', changed)
    return () => query.removeEventListener('change', changed)
  }, [])
  return isDark
}
