// The process log: one line per event on standard error, a constant message with fields. The format is JSON (pino), or
// plain text for a terminal. Fields that may hold credentials are redacted by name as a safety net; code should not log
// them at all. Fields may contain client input, so control characters are escaped in both formats.

import { pino, stdTimeFunctions, type DestinationStream } from 'pino';
import {
  escapeControls,
  escapeControlsInLines,
  hasControls,
} from '#proxy/common/primitives/text/control-characters.ts';
import { logTo, type Log, type LogLevel } from './log.ts';
import { lineOutlet } from './output.ts';

export interface LoggerOptions {
  readonly level: LogLevel;
  readonly format: 'json' | 'text';
  /** Default: standard error. */
  readonly destination?: DestinationStream;
}

const secretFields = ['authorization', 'cookie', 'token', 'key', 'password', 'secret', 'privateKey'];

export function createLogger(options: LoggerOptions): Log {
  const destination = options.destination ?? lineOutlet(2);
  const format = options.format === 'json' ? escapeControlsInLines : formatTextLine;
  const logger = pino(
    {
      level: options.level,
      base: null,
      timestamp: stdTimeFunctions.isoTime,
      formatters: { level: (label) => ({ level: label }) },
      redact: { paths: secretFields.flatMap((name) => [name, `*.${name}`]), censor: '<redacted>' },
    },
    { write: (line: string) => destination.write(format(line)) },
  );
  return logTo((level, fields, message) => logger[level](fields, message));
}

/** Prints human-readable lines: unchanged in a text log, as a field in a JSON log. */
export function linePrinter(format: 'json' | 'text', log: Log, outlet: DestinationStream): (line: string) => void {
  return format === 'text'
    ? (line) => outlet.write(`${escapeControlsInLines(line)}\n`)
    : (line) => log.info({ line }, 'objects have changed');
}

/** `07:48:00 info  message key=value`, from pino's line so that redaction is the same. */
function formatTextLine(line: string): string {
  const { time, level, msg, ...fields } = JSON.parse(line) as Record<string, unknown>;
  const rest = Object.entries(fields).map(([key, value]) => ` ${key}=${fieldText(value)}`);
  return `${String(time).slice(11, 19)} ${String(level).padEnd(5)} ${escapeControls(String(msg) + rest.join(''))}\n`;
}

function fieldText(value: unknown): string {
  if (typeof value === 'string') return /[\s"]/.test(value) || hasControls(value) ? JSON.stringify(value) : value;
  if (typeof value === 'object' && value !== null && 'message' in value) return JSON.stringify(value.message);
  return JSON.stringify(value);
}
