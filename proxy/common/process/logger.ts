// The process log: one line per event on standard error, a constant message with fields. The format is JSON (pino), or
// plain text for a terminal. Fields that may hold credentials are redacted by name as a safety net; code should not log
// them at all. Fields may contain client input, so control characters are escaped in both formats.

import { pino, stdTimeFunctions, type DestinationStream } from 'pino';
import {
  escapeControls,
  escapeControlsInLines,
  hasControls,
} from '#proxy/common/primitives/text/control-characters.ts';
import { logTo, type Log, type LogFields, type LogLevel } from './log.ts';
import { lineOutlet } from './output.ts';
import { sourceFrames } from './source-maps.ts';
import { framesOf, isBug, StackThrottle } from './stacks.ts';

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
  const throttle = new StackThrottle();
  return logTo((level, fields, message) => {
    if (logger.isLevelEnabled(level)) logger[level](withSourceStack(fields, throttle), message);
  });
}

/**
 * Adds the field `stack` to a log line if the caller passes frames in that field, or if `err` is a bug. All threads log
 * through the main thread's logger, so the throttle applies to the whole process.
 */
function withSourceStack(fields: LogFields, throttle: StackThrottle): LogFields {
  const { stack, ...others } = fields;
  const frames = Array.isArray(stack) ? stack.map(String) : isBug(fields['err']) ? framesOf(fields['err']) : [];
  return frames.length > 0 && throttle.admits(frames) ? { ...others, stack: sourceFrames(frames) } : others;
}

/** Prints human-readable lines: unchanged in a text log, as a field in a JSON log. */
export function linePrinter(format: 'json' | 'text', log: Log, outlet: DestinationStream): (line: string) => void {
  return format === 'text'
    ? (line) => outlet.write(`${escapeControlsInLines(line)}\n`)
    : (line) => log.info({ line }, 'objects have changed');
}

/**
 * Formats a line as `07:48:00 info  message key=value`, followed by any stack frames. The input is pino's JSON line, so
 * that both formats redact the same fields.
 */
function formatTextLine(line: string): string {
  const { time, level, msg, stack, ...fields } = JSON.parse(line) as Record<string, unknown>;
  const frames = Array.isArray(stack) ? stack.map((frame) => `    at ${escapeControls(String(frame))}\n`) : [];
  const rest = Object.entries(fields).map(([key, value]) => ` ${key}=${fieldText(value)}`);
  return `${String(time).slice(11, 19)} ${String(level).padEnd(5)} ${escapeControls(String(msg) + rest.join(''))}\n${frames.join('')}`;
}

function fieldText(value: unknown): string {
  if (typeof value === 'string') return /[\s"]/.test(value) || hasControls(value) ? JSON.stringify(value) : value;
  if (typeof value === 'object' && value !== null && 'message' in value) return JSON.stringify(value.message);
  return JSON.stringify(value);
}
