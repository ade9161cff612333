// Numbers with their units, short enough for a column of a table.

/** Three significant digits. A positive value is never shown as zero. */
export function amount(value: number): string {
  if (value >= 999_500) return `${amount(value / 1e6)}M`;
  if (value >= 9_999.5) return `${amount(value / 1e3)}k`;
  if (value > 0 && value < 0.01) return '<0.01';
  return String(Number(value.toFixed(value >= 100 ? 0 : value >= 1 ? 1 : 2)));
}

export function percent(part: number, whole: number): string {
  const value = whole === 0 ? 0 : Math.min(100, (100 * part) / whole);
  if (value > 0 && value < 0.1) return '<0.1%';
  return `${Number(value.toFixed(value >= 10 && value <= 99 ? 0 : 1))}%`;
}

export function duration(ms: number): string {
  return ms >= 999.5 ? `${amount(ms / 1000)}s` : `${amount(ms)}ms`;
}

export function bytes(count: number): string {
  const units = ['B', 'KiB', 'MiB', 'GiB', 'TiB', 'PiB'];
  const power = Math.min(units.length - 1, Math.floor(Math.log2(Math.max(1, count)) / 10));
  return `${amount(count / 1024 ** power)}${units[power] ?? ''}`;
}
