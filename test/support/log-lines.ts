// Lines of the access log as strings.

import { TextBytes } from '#proxy/process/text-bytes.ts';
import { writeJson } from '#proxy/records/access-log-json.ts';
import { LogLine } from '#proxy/records/access-log-line.ts';
import { writeText } from '#proxy/records/access-log-text.ts';
import type { RequestRecord } from '#proxy/records/record.ts';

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
