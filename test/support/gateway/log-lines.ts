// Lines of the access log as strings.

import { TextBytes } from '#proxy/common/process/metrics/text-bytes.ts';
import { writeJson } from '#proxy/telemetry/access-log/access-log-json.ts';
import { LogLine } from '#proxy/telemetry/access-log/access-log-line.ts';
import { writeText } from '#proxy/telemetry/access-log/access-log-text.ts';
import type { RequestRecord } from '#proxy/telemetry/metrics/record.ts';

export function formatText(record: RequestRecord, format: string): string {
  const line = new LogLine();
  writeText(line, record, format);
  return line.toString();
}

export function formatJson(record: RequestRecord): string {
  const line = new LogLine();
  writeJson(line, record, 1, null);
  return line.toString();
}

export function lineOf(text: string): TextBytes {
  const line = new TextBytes(0);
  line.utf8(text);
  return line;
}
