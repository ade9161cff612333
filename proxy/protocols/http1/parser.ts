// Incremental parser for HTTP/1.1 requests and responses. It strictly follows RFC 9112: messages that two parsers could
// frame differently are refused. Only a response whose end is unambiguous is repaired (malformed-section.ts).
//
// It is a pull parser: the caller passes a chunk and requests one event after the other. It can stop after any event to
// apply back-pressure. Body data is passed by reference.
//
//   let at = 0;
//   for (;;) {
//     const event = parser.next(data, at);   // more · head · chunk · end · failed
//     at = parser.offset;
//     if (event === parseEvent.more) break;  // everything was consumed
//   }
//
// If `hasBody`, `head` is followed by chunk* and `end`; otherwise the next message starts immediately. The parser cannot be
// used after `failed`. Connection-level fields are not in `headers`; the parser has properties for their values.

import { percentEncoded } from '#proxy/protocols/http/chars.ts';
import { type Detail, detailText } from '#proxy/protocols/exchange/error.ts';
import { ChunkReader, chunkStep } from './chunk-reader.ts';
import { HeaderList } from '#proxy/protocols/exchange/headers.ts';
import { readFields, readTrailers, saysUpgrade } from '#proxy/protocols/http/fields.ts';
import { HeadScanner, scan, section } from '#proxy/protocols/http/head-scanner.ts';
import { MalformedSection, repairSection } from './malformed-section.ts';
import { readTarget } from './target.ts';
import { type ParserLimits, targetTooLongMessage, tooManyBytesMessage } from '#proxy/protocols/http/limits.ts';

export type Role = 'request' | 'response';

export const parseEvent = { more: 0, head: 1, chunk: 2, end: 3, failed: 4 } as const;
export type ParseEvent = (typeof parseEvent)[keyof typeof parseEvent];

const phase = {
  head: 0,
  fixed: 1,
  chunked: 2,
  trailers: 3,
  untilClose: 4,
  tunnel: 5,
  failed: 6,
  malformed: 7,
} as const;

/** After this many small chunks in a row, chunks in the same read are merged. */
const smallChunk = 256;
const fewChunks = 8;
const gatheredBytes = 16 * 1024;

const noBytes = Buffer.alloc(0);
const noHeaders = new HeaderList();

export class MessageParser {
  readonly role: Role;

  // The last head. Strings and the header list belong to the caller; the parser creates new ones for each message.
  method = '';
  /** Origin form or `*`. The authority of an absolute form is removed. */
  target = '';
  /** From an absolute-form target, else from Host; `` if there is none. */
  authority = '';
  status = 0;
  reason = '';
  /** HTTP/1.`minor`. */
  minor = 1;
  /**
   * End-to-end fields in order. Excludes Connection and the fields it lists, Keep-Alive, Proxy-Connection, TE,
   * Transfer-Encoding, Upgrade (except in a 101 or 426), Host and Expect. Includes Content-Length, but use `length` for
   * framing.
   */
  headers: HeaderList = noHeaders;
  /** Also false for a declared length of 0. */
  hasBody = false;
  /** Declared length of the body; -1 if unknown (chunked or until close). */
  length = 0;
  /** Whether the peer keeps the connection open after the message. */
  keepAlive = true;
  /** Responses: value of Keep-Alive, else ``. */
  keepAliveTerms = '';
  /** Value of Upgrade. For requests only if Connection lists it. */
  upgrade = '';
  /** Value of Expect, else ``. */
  expect = '';
  /** TE lists `trailers`. */
  teTrailers = false;

  /** Data of the last `chunk` event: a slice of the input, not a copy. */
  chunk: Buffer = noBytes;
  /** Trailers of the last `end`, or null. */
  trailers: HeaderList | null = null;
  /** Status for the client (requests only), and a text for the log. */
  failStatus = 0;
  failText: Detail = '';
  /**
   * For responses: describes the first syntax error that was repaired on this connection, or is ``. A connection with
   * such an error must not be reused.
   */
  flaw = '';

  /** Where to continue in the last input chunk. */
  offset = 0;
  /** Size of the current message so far, on the wire. */
  bytes = 0;
  /** Responses: must be set before each response if it answers a HEAD request. */
  answersHead = false;

  private readonly scanner: HeadScanner;
  private readonly chunks: ChunkReader;
  private phase: number = phase.head;
  private left = 0;
  private smallChunks = 0;
  private malformed: MalformedSection | null = null;

  constructor(role: Role, limits: ParserLimits) {
    this.role = role;
    this.scanner = new HeadScanner(limits);
    this.chunks = new ChunkReader(role === 'response');
    this.restart();
  }

  /** New limits apply from the next section. */
  set limits(limits: ParserLimits) {
    this.scanner.limits = limits;
  }

  /** Between two messages: the next one has not started, except for an optional empty line. */
  get idle(): boolean {
    return this.phase === phase.head && !this.scanner.started;
  }

  get inHead(): boolean {
    return this.phase === phase.head && this.scanner.started;
  }

  /** Buffered bytes of an incomplete head or trailer section. */
  get buffered(): number {
    return this.scanner.buffered + (this.malformed?.text.length ?? 0);
  }

  /** Called when the parser is no longer needed. Returns the freed bytes. */
  drop(): number {
    return this.scanner.drop();
  }

  /** After a 101, the rest of the connection is not HTTP, and next() consumes nothing. */
  get isTunnel(): boolean {
    return this.phase === phase.tunnel;
  }

  next(data: Buffer, offset: number): ParseEvent {
    if (this.phase === phase.head && !this.scanner.started) this.bytes = 0;
    const event = this.step(data, offset);
    this.bytes += this.offset - offset;
    // Releases the input, so that waiting for the rest of a body does not keep the last read in memory.
    if (event === parseEvent.more) this.chunk = noBytes;
    return event;
  }

  /** The peer has closed its side: `end` for a body until close, `more` between messages, else `failed`. */
  finish(): ParseEvent {
    if (this.phase === phase.untilClose) {
      this.trailers = null;
      this.restart();
      return parseEvent.end;
    }
    if (this.phase === phase.tunnel || this.idle) return parseEvent.more;
    if (this.phase === phase.failed) return parseEvent.failed;
    // A body of known length may be complete although its `end` event was not requested yet.
    if (this.phase === phase.fixed && this.left === 0) return this.endFixed();
    return this.fail(400, 'connection closed in the middle of a message');
  }

  /** Releases the last head, so that idle connections do not keep its text in memory. */
  forgetHead(): void {
    this.headers = noHeaders;
    this.method = '';
    this.target = '';
    this.authority = '';
    this.reason = '';
    this.keepAliveTerms = '';
  }

  /** Requests: an upgrade was accepted, so the following data is not HTTP. */
  becomeTunnel(): void {
    this.phase = phase.tunnel;
  }

  private step(data: Buffer, offset: number): ParseEvent {
    this.offset = offset;
    switch (this.phase) {
      case phase.head:
        return this.readHead(data, offset);
      case phase.fixed:
        return this.readFixed(data, offset);
      case phase.chunked:
        return this.readChunked(data, offset);
      case phase.trailers:
        return this.readTrailers(data, offset);
      case phase.untilClose:
        if (offset === data.length) return parseEvent.more;
        return this.give(data, offset, data.length);
      case phase.tunnel:
        return parseEvent.more;
      case phase.malformed:
        return this.readMalformed(data, offset);
      default:
        return parseEvent.failed;
    }
  }

  private readHead(data: Buffer, offset: number): ParseEvent {
    const scanner = this.scanner;
    const result = scanner.feed(data, offset);
    if (result === scan.failed) return this.scanFailed(data, offset);
    this.offset = scanner.offset;
    if (result === scan.more) return parseEvent.more;
    this.minor = scanner.minor;
    const fine = this.role === 'request' ? this.requestHead() : this.responseHead(false);
    scanner.text = '';
    return fine ? parseEvent.head : parseEvent.failed;
  }

  /** A syntax error in a response is not final: the whole section is collected, and then repaired if that is safe. */
  private scanFailed(data: Buffer, offset: number): ParseEvent {
    const { failStatus, failText, refusedStart, limits } = this.scanner;
    this.scanner.drop();
    if (this.role === 'request' || failStatus !== 400) return this.fail(failStatus, failText);
    this.malformed = new MalformedSection(this.phase === phase.head);
    if (refusedStart !== null) this.malformed.add(refusedStart, 0, limits.maxHeaderBytes);
    this.phase = phase.malformed;
    return this.readMalformed(data, offset);
  }

  private readMalformed(data: Buffer, offset: number): ParseEvent {
    const { malformed, scanner } = this;
    const { limits, failText } = scanner;
    if (malformed === null) return parseEvent.failed;
    this.offset = malformed.add(data, offset, limits.maxHeaderBytes);
    if (malformed.isOtherProtocol) return this.fail(400, failText);
    if (!malformed.isComplete)
      return malformed.text.length < limits.maxHeaderBytes
        ? parseEvent.more
        : this.fail(431, tooManyBytesMessage(limits));
    this.malformed = null;
    if (!this.scanRepaired(malformed.text, malformed.isHead, failText)) return parseEvent.failed;
    if (!malformed.isHead) return this.endChunked();
    this.minor = scanner.minor;
    const fine = this.responseHead(true);
    scanner.text = '';
    return fine ? parseEvent.head : parseEvent.failed;
  }

  /** Leaves the repaired section in the scanner. `flaw` is the reason why the section was not valid as it came. */
  private scanRepaired(text: string, isHead: boolean, flaw: Detail): boolean {
    const { scanner } = this;
    const repaired = repairSection(text, isHead);
    if (repaired === null) return this.refuse(400, flaw);
    scanner.reset(isHead ? section.response : section.trailers);
    if (scanner.feed(Buffer.from(repaired, 'latin1'), 0) !== scan.done)
      return this.refuse(scanner.failStatus, scanner.failText);
    this.noteFlaw(detailText(flaw));
    return true;
  }

  private noteFlaw(flaw: string): void {
    this.flaw ||= flaw;
    this.keepAlive = false;
  }

  private requestHead(): boolean {
    const { text } = this.scanner;
    const methodEnd = this.scanner.methodEnd();
    this.method = text.slice(this.scanner.methodStart(), methodEnd);
    const target = text.slice(methodEnd + 1, this.scanner.targetEnd());
    const framing = readFields(this.scanner, false);
    this.take(framing);
    if (framing.failStatus !== 0) return this.refuse(framing.failStatus, framing.failText);
    if (framing.hosts > 1) return this.refuse(400, 'more than one Host header');
    if (framing.hosts === 0 && this.minor === 1) return this.refuse(400, 'no Host header');
    const place = readTarget(this.method, target, framing.host);
    if (place.failStatus !== 0) return this.refuse(place.failStatus, place.failText);
    this.target = this.scanner.beyondAscii ? percentEncoded(place.target) : place.target;
    this.authority = place.authority;
    if (this.method === 'CONNECT') {
      if (framing.chunked || framing.contentLength > 0) return this.refuse(400, 'CONNECT with a body');
      // If a client mistakes a refusal for an open tunnel, its data must not be parsed as requests.
      this.keepAlive = false;
    }
    const { limits } = this.scanner;
    if (this.target.length > limits.maxTargetBytes) return this.refuse(414, targetTooLongMessage(limits));
    if (framing.chunked && this.minor === 0) return this.refuse(400, 'Transfer-Encoding in HTTP/1.0');
    this.enterBody(framing.chunked, framing.contentLength, false);
    return true;
  }

  private responseHead(isRepaired: boolean): boolean {
    const { text } = this.scanner;
    this.status = (text.charCodeAt(9) - 48) * 100 + (text.charCodeAt(10) - 48) * 10 + text.charCodeAt(11) - 48;
    this.reason = text.slice(13, this.scanner.lineEnd());
    if (this.status < 100) return this.refuse(400, 'invalid status');
    const framing = readFields(this.scanner, true);
    this.take(framing);
    if (framing.failStatus !== 0) {
      if (isRepaired) return this.refuse(framing.failStatus, framing.failText);
      return this.scanRepaired(text, true, framing.failText) && this.responseHead(true);
    }
    if (framing.chunked && this.minor === 0) this.noteFlaw('Transfer-Encoding in HTTP/1.0');
    if (this.flaw !== '') this.keepAlive = false;
    if (saysUpgrade(this.status) && this.upgrade !== '') this.headers.append('Upgrade', this.upgrade);
    if (this.status === 101) {
      this.hasBody = false;
      this.length = 0;
      this.phase = phase.tunnel;
      return true;
    }
    const { status } = this;
    if (this.answersHead || status < 200 || status === 204 || status === 304) {
      // A server that declares a body where none is allowed (RFC 9112 6.3) may send one, so the connection must not be
      // reused.
      if (status === 204 && (framing.chunked || framing.contentLength > 0)) this.keepAlive = false;
      this.hasBody = false;
      this.length = 0;
      this.restart();
      return true;
    }
    this.enterBody(framing.chunked, framing.contentLength, true);
    return true;
  }

  private take(framing: ReturnType<typeof readFields>): void {
    this.headers = framing.headers;
    this.keepAlive = this.minor === 1 ? !framing.close : framing.keepAlive && !framing.close;
    this.keepAliveTerms = framing.keepAliveTerms;
    this.upgrade = framing.upgrade;
    this.expect = framing.expect;
    this.teTrailers = framing.teTrailers;
  }

  private enterBody(chunked: boolean, contentLength: number, untilClose: boolean): void {
    this.hasBody = true;
    if (chunked) {
      this.length = -1;
      this.phase = phase.chunked;
      this.chunks.reset();
      this.smallChunks = 0;
    } else if (contentLength > 0) {
      this.length = contentLength;
      this.left = contentLength;
      this.phase = phase.fixed;
    } else if (contentLength < 0 && untilClose) {
      this.length = -1;
      this.keepAlive = false;
      this.phase = phase.untilClose;
    } else {
      this.hasBody = false;
      this.length = 0;
      this.restart();
    }
  }

  private readFixed(data: Buffer, offset: number): ParseEvent {
    if (this.left === 0) return this.endFixed();
    const size = data.length - offset;
    if (size === 0) return parseEvent.more;
    const take = size < this.left ? size : this.left;
    this.left -= take;
    return this.give(data, offset, offset + take);
  }

  private endFixed(): ParseEvent {
    this.trailers = null;
    this.restart();
    return parseEvent.end;
  }

  private readChunked(data: Buffer, offset: number): ParseEvent {
    const { chunks } = this;
    const step = chunks.next(data, offset);
    this.offset = chunks.offset;
    switch (step) {
      case chunkStep.more:
        return parseEvent.more;
      case chunkStep.bytes:
        this.chunk = data.subarray(chunks.offset - chunks.size, chunks.offset);
        if (chunks.size >= smallChunk) this.smallChunks = 0;
        else if (++this.smallChunks > fewChunks && this.role === 'request') this.gather(data);
        return parseEvent.chunk;
      case chunkStep.last:
        if (chunks.flaw !== '') this.noteFlaw(chunks.flaw);
        this.phase = phase.trailers;
        this.scanner.reset(section.trailers);
        return this.readTrailers(data, chunks.offset);
      case chunkStep.failed:
        return this.fail(400, chunks.failText);
      default:
        return step satisfies never;
    }
  }

  /** Merges small chunks, because a read may contain ten thousand of them, each as expensive to pass on as a large one. */
  private gather(data: Buffer): void {
    const { chunks, chunk } = this;
    const whole = Buffer.allocUnsafeSlow(Math.min(gatheredBytes, chunk.length + data.length - chunks.offset));
    this.chunk = whole.subarray(0, chunks.gather(data, whole, chunk.copy(whole)));
    this.offset = chunks.offset;
  }

  private readTrailers(data: Buffer, offset: number): ParseEvent {
    const { scanner } = this;
    const result = scanner.feed(data, offset);
    if (result === scan.failed) return this.scanFailed(data, offset);
    this.offset = scanner.offset;
    return result === scan.more ? parseEvent.more : this.endChunked();
  }

  private endChunked(): ParseEvent {
    const { scanner } = this;
    this.trailers = scanner.fields === 0 ? null : readTrailers(scanner);
    scanner.text = '';
    this.restart();
    return parseEvent.end;
  }

  private give(data: Buffer, from: number, to: number): ParseEvent {
    this.chunk = from === 0 && to === data.length ? data : data.subarray(from, to);
    this.offset = to;
    return parseEvent.chunk;
  }

  /** The next message may start. */
  private restart(): void {
    this.phase = phase.head;
    this.chunk = noBytes;
    this.scanner.reset(this.role === 'request' ? section.request : section.response);
  }

  private refuse(status: number, text: Detail): false {
    this.fail(status, text);
    return false;
  }

  private fail(status: number, text: Detail): ParseEvent {
    this.failStatus = status;
    this.failText = text;
    this.phase = phase.failed;
    return parseEvent.failed;
  }
}
