// Keeps the newest lines of the process log for the routes under /logs, which have their own log level.

import { EventEmitter } from 'node:events';
import { PassThrough } from 'node:stream';
import { Refusal } from '#proxy/common/process/http-server.ts';
import { logTo, type Log } from '#proxy/common/process/log.ts';
import { createLogger } from '#proxy/common/process/logger.ts';
import { isTrue } from './objects.ts';
import { route, type Call, type Route } from './route.ts';

export interface KeptLog {
  /** Also writes to the wrapped log. */
  readonly log: Log;
  readonly routes: readonly Route[];
}

const maxLines = 5_000;
const maxLineLength = 4_096;

export function keepLog(inner: Log): KeptLog {
  const lines: string[] = [];
  const followers = new EventEmitter().setMaxListeners(0);
  let level = 'info';
  const write = (line: string): void => {
    const kept = line.length > maxLineLength ? `${line.slice(0, maxLineLength)}…\n` : line;
    if (lines.push(kept) > maxLines) lines.shift();
    followers.emit('line', kept);
  };
  const keeper = createLogger({ level: 'debug', format: 'text', destination: { write } });
  const log = logTo((severity, fields, message) => {
    inner[severity](fields, message);
    if (severity !== 'debug' || level === 'debug') keeper[severity](fields, message);
  });
  const routes = [
    route('GET', '/logs', ({ query, signal }) => {
      const tail = tailOf(lines, query);
      return { text: isTrue(query['follow']) ? follow(tail, followers, signal) : tail };
    }),
    route('GET', '/logs/level', () => ({ text: level })),
    route('PUT', '/logs/level/{level}', ({ params }) => {
      const wanted = params['level']?.toLowerCase();
      if (wanted !== 'debug' && wanted !== 'info') throw new Refusal(400, `invalid level ${wanted}; use info or debug`);
      level = wanted;
      return null;
    }),
  ];
  return { log, routes };
}

function tailOf(lines: readonly string[], { tail = '500' }: Call['query']): string {
  if (!/^(?:-1|\d+)$/.test(tail)) throw new Refusal(400, `invalid tail ${tail}; use a number of lines, or -1 for all`);
  return lines.slice(tail === '-1' ? 0 : Math.max(0, lines.length - Number(tail))).join('');
}

/** Ends when the client disconnects or falls more than `maxLines` behind. */
function follow(tail: string, followers: EventEmitter, signal: AbortSignal): AsyncIterable<string> {
  const stream = new PassThrough({ objectMode: true, highWaterMark: maxLines });
  const stop = (): void => {
    followers.off('line', pass);
    stream.end();
  };
  const pass = (line: string): void => {
    if (!stream.write(line)) stop();
  };
  followers.on('line', pass);
  signal.addEventListener('abort', stop, { once: true });
  pass(tail);
  return stream;
}
