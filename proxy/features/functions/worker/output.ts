// A function's console output and errors, with the line of its source that they come from. Lines are posted at once, so
// that they are logged even if an endless loop follows. Their rate is bounded here, before they cost the main thread anything.

import { Console } from 'node:console';
import { Writable } from 'node:stream';
import { inspect } from 'node:util';
import type { LogLevel } from '#proxy/common/process/log.ts';
import { unread } from './bodies.ts';
import type { LocatedMessage, LogMessage, Post } from './messages.ts';

/** The function's module has a URL of this scheme, which stack traces show. */
export const sourceScheme = 'function:';
const frame = /^\s+at .*\bfunction:[^\s:]+:(\d+):(\d+)\)?$/gm;

const foreignGlobal = /^(?:Deno|Bun|Netlify) is not defined$/;
const ownGlobals = '; use the standard web APIs, and `process.env` for variables';

const linesAtOnce = 1000;
const linesPerSecond = 200;
const maxTextLength = 16 * 1024;

/** For an error whose stack does not point to the source. */
export class LocatedError extends Error {
  readonly line: number;

  constructor(message: string, line: number) {
    super(message);
    this.line = line;
  }
}

export class Output {
  private readonly post: Post;
  private allowance = linesAtOnce;
  private countedAt = performance.now();
  private dropped = 0;

  constructor(post: Post) {
    this.post = post;
  }

  captureConsole(): void {
    let level: LogLevel = 'info';
    let place = placeOf('');
    const write = (text: string): void => this.send({ ...place, text: text.replace(/\n$/, '') }, level, 'output');
    const stream = new Writable({
      decodeStrings: false,
      write(text: string | Buffer, _encoding, done) {
        write(text.toString());
        done();
      },
    });
    const own = new Console({ stdout: stream, colorMode: false, inspectOptions: { breakLength: Infinity } });
    const levels: Readonly<Record<string, LogLevel>> = { error: 'error', warn: 'warn', assert: 'warn', debug: 'debug' };
    for (const [name, method] of Object.entries(own)) {
      if (typeof method !== 'function') continue;
      Reflect.set(console, name, (...values: unknown[]) => {
        if (!this.admits()) return;
        level = levels[name] ?? 'info';
        place = placeOf(new Error().stack ?? '');
        Reflect.apply(method, own, values);
      });
    }
    for (const standard of [process.stdout, process.stderr]) {
      Reflect.set(standard, 'write', (chunk: unknown) => {
        const text = chunk instanceof Uint8Array ? Buffer.from(chunk).toString() : String(chunk);
        this.line(text.replace(/\n$/, ''), standard === process.stdout ? 'info' : 'warn');
        return true;
      });
    }
  }

  line(text: string, level: LogLevel): void {
    if (this.admits()) this.send({ ...placeOf(new Error().stack ?? ''), text }, level, 'output');
  }

  error(error: unknown, requestId = ''): void {
    if (error !== unread && this.admits()) this.send(faultOf(error), 'error', 'error', requestId);
  }

  private admits(): boolean {
    const now = performance.now();
    this.allowance = Math.min(linesAtOnce, this.allowance + ((now - this.countedAt) * linesPerSecond) / 1000);
    this.countedAt = now;
    const admitted = this.allowance >= 1;
    if (admitted) this.allowance--;
    else this.dropped++;
    return admitted;
  }

  private send(located: LocatedMessage, level: LogLevel, event: LogMessage['event'], requestId = ''): void {
    const { dropped } = this;
    this.dropped = 0;
    this.post({
      type: 'log',
      level,
      event,
      ...located,
      text: located.text.slice(0, maxTextLength),
      requestId,
      dropped,
    });
  }
}

/** Anything can be thrown, even a value that throws when it is read. */
export function faultOf(error: unknown): LocatedMessage {
  try {
    if (error instanceof LocatedError) return { text: error.message, line: error.line, column: 0 };
    if (!(error instanceof Error))
      return { ...placeOf(''), text: `threw ${inspect(error, { breakLength: Infinity })}` };
    const cause = error.cause instanceof Error ? ` (${error.cause.message})` : '';
    const text = `${error.name}: ${error.message}${cause}${foreignGlobal.test(error.message) ? ownGlobals : ''}`;
    return { ...placeOf(error.stack ?? ''), text: text.slice(0, maxTextLength) };
  } catch {
    return { ...placeOf(''), text: 'threw a value that cannot be read' };
  }
}

export function placeOf(stack: string): Omit<LocatedMessage, 'text'> {
  const [[line, column] = [0, 0], ...callers] = Array.from(
    stack.matchAll(frame),
    (at) => [Number(at[1]), Number(at[2])] as const,
  );
  return { line, column, callers };
}
