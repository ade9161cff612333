// The two text formats of /metrics: Prometheus 0.0.4 and OpenMetrics 1.0. Samples are written alike in both, so a series
// keeps its identity when a scraper changes the format. Only the header lines, the exemplars and the end differ.

export type Format = 'prometheus' | 'openmetrics';
export type MetricType = 'gauge' | 'counter' | 'histogram';

export interface MetricHelp {
  /** The full name, including the unit and, for a counter, `_total`. */
  readonly name: string;
  readonly help: string;
}

export const contentTypes = {
  prometheus: 'text/plain; version=0.0.4; charset=utf-8',
  openmetrics: 'application/openmetrics-text; version=1.0.0; charset=utf-8',
} as const satisfies Record<Format, string>;

export function familyHead(metric: MetricHelp, type: MetricType | 'unknown', format: Format): string {
  const head = `# HELP ${metric.name} ${metric.help}\n# TYPE ${metric.name} ${type}\n`;
  return format === 'openmetrics' ? toOpenMetrics(head) : head;
}

/** Converts whole families. OpenMetrics has no empty lines, and names a counter's family without `_total`. */
export function toOpenMetrics(text: string): string {
  return text
    .replaceAll(/^\n/gm, '')
    .replaceAll(/^# HELP (\S+) (.*)\n# TYPE \S+ (\S+)$/gm, (_, name: string, help: string, type: string) => {
      const family = type === 'counter' ? name.replace(/_total$/, '') : name;
      // A counter's samples must end in `_total`, and Easegress's counters do not.
      const declared = type === 'counter' && family === name ? 'unknown' : type;
      return `# HELP ${family} ${help.replaceAll('"', '\\"')}\n# TYPE ${family} ${declared}`;
    });
}

/** `a="1",b="2"`, without braces. */
export function labelText(labels: Readonly<Record<string, string>>): string {
  return Object.entries(labels)
    .map(([name, value]) => `${name}="${escapeLabel(value)}"`)
    .join(',');
}

export function escapeLabel(value: string): string {
  return /[\\"\n]/.test(value) ? value.replaceAll('\\', '\\\\').replaceAll('"', '\\"').replaceAll('\n', '\\n') : value;
}

export function numberText(value: number): string {
  if (Number.isFinite(value)) return String(value);
  return Number.isNaN(value) ? 'NaN' : value > 0 ? '+Inf' : '-Inf';
}
