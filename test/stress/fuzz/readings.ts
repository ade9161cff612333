// Parses bytes with our parser, whole or split anywhere, into a form that can be compared.

import { parserLimits } from '#proxy/protocols/http/limits.ts';
import { MessageParser, parseEvent } from '#proxy/protocols/http1/parser.ts';
import { detailText } from '#proxy/protocols/exchange/error.ts';
import type { Role } from './mutate.ts';

export interface OwnMessage {
  readonly method: string;
  readonly target: string;
  readonly status: number;
  /** The end-to-end fields, as alternating names and values. */
  readonly fields: readonly string[];
  body: string;
  trailers: readonly string[];
  whole: boolean;
  /** This response, or one before it, was malformed and has been repaired. */
  isRepaired: boolean;
  /** The offset in the input at which the message ends, once it is complete. */
  end: number;
  readonly keepAlive: boolean;
  readonly upgrade: string;
  /** The other properties of a head. Node has no equivalent for most of them. */
  readonly facts: readonly (string | number | boolean)[];
}

export interface OwnReading {
  readonly messages: OwnMessage[];
  /** Why the rest of the input was rejected, or an empty string. */
  failure: string;
  /** The input ends between two messages, or with a body that is delimited by the end of the input. */
  finished: boolean;
}

/** Throws if the parser makes no progress, or returns characters that could end a line in another parser. */
export function read(role: Role, input: Buffer, cuts: readonly number[]): OwnReading {
  const parser = new MessageParser(role, parserLimits);
  const reading: OwnReading = { messages: [], failure: '', finished: false };
  let from = 0;
  for (const cut of [...cuts, input.length]) {
    feed(parser, input.subarray(from, cut), from, reading);
    from = cut;
    if (reading.failure !== '' || parser.isTunnel) return reading;
  }
  const event = parser.finish();
  const last = reading.messages.at(-1);
  if (event === parseEvent.end && last !== undefined) {
    last.whole = true;
    last.end = input.length;
  }
  reading.finished = event !== parseEvent.failed;
  return reading;
}

/** `base`: where `data` begins in the input. */
function feed(parser: MessageParser, data: Buffer, base: number, reading: OwnReading): void {
  let at = 0;
  for (let steps = 0; ; steps++) {
    if (steps > 2 * data.length + 4) throw new Error('the parser does not move on');
    const event = parser.next(data, at);
    at = parser.offset;
    if (event === parseEvent.more) return;
    if (event === parseEvent.failed) {
      reading.failure = detailText(parser.failText);
      return;
    }
    const last = reading.messages.at(-1);
    if (event === parseEvent.head) reading.messages.push(messageOf(parser, base + at));
    else if (last === undefined) throw new Error('a body without a head');
    else if (event === parseEvent.chunk) last.body += parser.chunk.toString('latin1');
    else {
      last.whole = true;
      last.end = base + at;
      last.trailers = flat(parser.trailers);
      last.isRepaired = parser.flaw !== '';
    }
  }
}

function messageOf(parser: MessageParser, end: number): OwnMessage {
  const { method, target, authority, reason, upgrade, expect, status, keepAlive } = parser;
  const fields = flat(parser.headers);
  for (const text of [method, target, authority, reason, upgrade, expect, ...fields]) {
    if (/[\r\n\0]/.test(text)) throw new Error(`a line may end inside ${JSON.stringify(text)}`);
  }
  for (const name of parser.headers.names) {
    if (!/^[!#$%&'*+.^_`|~0-9A-Za-z-]+$/.test(name)) throw new Error(`${JSON.stringify(name)} is no name`);
  }
  const facts = [authority, reason, expect, parser.length, parser.minor, parser.teTrailers];
  const whole = !parser.hasBody;
  const isRepaired = parser.flaw !== '';
  return { method, target, status, fields, body: '', trailers: [], whole, isRepaired, end, keepAlive, upgrade, facts };
}

function flat(list: { readonly names: readonly string[]; readonly values: readonly string[] } | null): string[] {
  return list === null ? [] : list.names.flatMap((name, i) => [name, list.values[i] ?? '']);
}
