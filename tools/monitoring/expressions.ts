/** The metrics that the alerts and the dashboard use. */
import { MEMBER_ALERTS } from './alerts.ts'
import { ROWS } from './dashboard.ts'
import { OPERATOR_ALERTS } from './operator-alerts.ts'

const NO_METRICS: ReadonlySet<string> = new Set(
  (
    'sum count by rate increase changes floor time unless and or on absent predict_linear min max ' +
    'histogram_quantile clamp_min label_join label_replace group group_left ignoring offset m bool ' +
    'le step type kind member namespace cluster zk_cluster persistentvolumeclaim'
  ).split(' '),
)

/** The names of all metrics: words in expressions that are not functions, labels or strings. */
export function usedMetrics(): ReadonlySet<string> {
  const exprs = [
    ...[...MEMBER_ALERTS, ...OPERATOR_ALERTS].map(alert => alert.expr),
    ...ROWS.flatMap(row => row.panels.map(panel => panel.expr)),
  ]
  return new Set(exprs.flatMap(metricsIn))
}

function metricsIn(expr: string): readonly string[] {
  const bare = expr
    .replace(/"[^"]*"/g, '')
    .replace(/\{[^}]*\}/g, '')
    .replace(/\[[^\]]*\]/g, '')
    .replace(/%\w+%/g, '')
  return (bare.match(/[a-zA-Z_]\w*/g) ?? []).filter(name => !NO_METRICS.has(name))
}
