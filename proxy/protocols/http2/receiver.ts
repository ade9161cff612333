// The receiving half of a connection. It interprets and validates the frames of the peer (RFC 9113 5, 6) and updates streams
// and settings. The connection decides how to handle errors.

import { asksForTls } from '#proxy/protocols/http/tls-port.ts';
import { ProxyError } from '#proxy/protocols/exchange/error.ts';
import { tooManyBytesMessage } from '#proxy/protocols/http/limits.ts';
import { isTimeout, resetsPerTurn } from './abuse-budget.ts';
import type { Connection } from './connection.ts';
import { blockOf, FieldBlock } from './fields/field-block.ts';
import { frameEvent, FrameReader, uint31, uint32 } from './frame-reader.ts';
import { codeName, drainPing, errorCode, flag, frameHeaderBytes, frameType, largestWindow, preface } from './frames.ts';
import { HeadCollector } from './fields/head-collector.ts';
import { decodeResult, HpackDecoder } from './hpack/hpack-decoder.ts';
import { announcedHeadBytes } from './limits.ts';
import type { Stream } from './stream.ts';
import { urgencyOf } from './urgency.ts';

/** The default size of the HPACK table, which our SETTINGS do not change (RFC 9113 6.5.2). */
const tableBytes = 4096;
/** Longer PRIORITY_UPDATE frames are ignored. */
const maxPriority = 256;

const block = new FieldBlock();

export const receiverOf = (connection: Connection): Receiver => new Receiver(connection);

class Receiver {
  private readonly connection: Connection;
  private readonly reader = new FrameReader();
  private readonly decoder = new HpackDecoder(tableBytes);
  private readonly collector = new HeadCollector();
  /**
   * Field blocks up to this size are decoded whatever the limit of their stream, which keeps the HPACK table in step. An
   * oversized response then fails alone, and not with the requests of other routes on the same connection.
   */
  private readonly toleratedBytes: number;
  private prefaceLeft: number;
  /** Requests since the last turn of other connections. */
  private opened = 0;

  constructor(connection: Connection) {
    this.connection = connection;
    this.toleratedBytes = connection.role.server ? 0 : announcedHeadBytes;
    this.prefaceLeft = connection.role.server ? preface.length : 0;
  }

  /** Whether there is an incomplete preface, frame or field block. */
  get waiting(): boolean {
    return this.reader.inFrame || this.collector.stream !== 0 || this.prefaceLeft > 0;
  }

  /** Whether there is an incomplete DATA frame. */
  get inBody(): boolean {
    return this.reader.dataOf !== 0;
  }

  /** Received part of an incomplete DATA frame for `stream`, in bytes. */
  arriving(stream: number): number {
    return this.reader.dataOf === stream ? this.reader.arrived : 0;
  }

  /** Memory for incomplete frames and blocks, in bytes. */
  get buffered(): number {
    return this.reader.buffered + this.collector.buffered;
  }

  /** Returns true if a frame or block was completed, which restarts the timeout for incomplete ones. */
  read(data: Buffer): boolean {
    const { reader, connection, collector } = this;
    let at = this.prefaceLeft > 0 ? this.readPreface(data) : 0;
    let completed = false;
    this.opened = 0;
    while (!connection.over) {
      const isTurnOver =
        this.opened === connection.limits.http2.requestsPerTurn || connection.abuseBudget.resetsInTurn >= resetsPerTurn;
      if (isTurnOver && at < data.length) {
        connection.abuseBudget.resetsInTurn = 0;
        connection.postpone(data.subarray(at));
        break;
      }
      const event = reader.next(data, at);
      at = reader.offset;
      if (event === frameEvent.more) break;
      if (event === frameEvent.tooLong) this.onTooLong(data);
      else this.onFrame();
      completed ||= collector.stream === 0;
    }
    return completed;
  }

  /** An HTTP/1.1 server replies to the preface with a status line, which looks like a frame of 5 MB (RFC 9113 3.4). */
  private onTooLong(data: Buffer): void {
    const { connection } = this;
    if (!connection.role.server && !connection.peer.known && data.toString('latin1', 0, 7) === 'HTTP/1.') {
      const mismatch = asksForTls(data)
        ? 'expects TLS on this port, but the pool uses none'
        : 'uses HTTP/1.1, but the pool uses HTTP/2';
      connection.fail(errorCode.protocolError, `the upstream server ${mismatch}`);
    } else {
      connection.fail(errorCode.frameSizeError, 'frame is too long');
    }
  }

  private readPreface(data: Buffer): number {
    const from = preface.length - this.prefaceLeft;
    const size = Math.min(this.prefaceLeft, data.length);
    if (data.compare(preface, from, from + size, 0, size) !== 0) {
      this.prefaceLeft = 0;
      this.connection.fail(errorCode.protocolError, 'invalid preface');
      return data.length;
    }
    this.prefaceLeft -= size;
    return size;
  }

  private onFrame(): void {
    const { reader, collector } = this;
    const { type, stream } = reader;
    if (collector.stream !== 0 && (type !== frameType.continuation || stream !== collector.stream)) {
      return this.connection.fail(errorCode.protocolError, 'frame inside a field block');
    }
    if (!this.connection.peer.known && type !== frameType.settings) {
      return this.connection.fail(errorCode.protocolError, 'the first frame is not SETTINGS');
    }
    const size = reader.end - reader.start;
    switch (type) {
      case frameType.data:
        return this.onDataFrame(size);
      case frameType.headers:
        return this.onHeadersFrame();
      case frameType.continuation:
        return this.onContinuation();
      case frameType.windowUpdate:
        return this.onWindowUpdate(size);
      case frameType.rstStream:
        return this.onRstStream(size);
      case frameType.settings:
        return this.onSettings(size);
      case frameType.ping:
        return this.onPing(size);
      case frameType.goaway:
        return this.onGoaway(size);
      case frameType.priority:
        return this.onPriority(size);
      case frameType.pushPromise:
        return this.connection.fail(errorCode.protocolError, 'PUSH_PROMISE although push is off');
      case frameType.priorityUpdate:
        return this.onPriorityUpdate(size);
      default:
        // RFC 9113 5.5: unknown frame types are ignored.
        this.connection.idle();
    }
  }

  // ── DATA ──

  private onDataFrame(size: number): void {
    const { reader } = this;
    const { stream: id, data } = reader;
    const ended = (reader.flags & flag.endStream) !== 0;
    if (id === 0) return this.connection.fail(errorCode.protocolError, 'DATA on stream 0');
    let { start, end } = reader;
    if ((reader.flags & flag.padded) !== 0) {
      if (size === 0) return this.connection.fail(errorCode.frameSizeError, 'no pad length');
      end -= data[start] as number;
      start++;
      if (start > end) return this.connection.fail(errorCode.protocolError, 'padding is longer than the frame');
    }
    if (!this.connection.windows.spend(size)) {
      return this.connection.fail(errorCode.flowControlError, 'DATA beyond the window of the connection');
    }
    const length = end - start;
    if (length === 0 && !ended) this.connection.idle();
    const stream = this.connection.streams.get(id);
    if (stream === undefined || stream.remoteDone) {
      this.connection.consumedAlone(size);
      if (stream !== undefined)
        return this.connection.fault(stream, errorCode.streamClosed, 'DATA after the end of a stream');
      if (this.isIdle(id)) return this.connection.fail(errorCode.protocolError, 'DATA on an idle stream');
      if (!this.connection.resets.has(id)) this.connection.fail(errorCode.streamClosed, 'DATA on a closed stream');
      return;
    }
    stream.count(size + frameHeaderBytes, 0);
    // RFC 9113 6.9.1 allows a stream error or a connection error. The peer would continue to exceed the window, and DATA of
    // a reset stream must still be read, so this closes the connection.
    if (size > stream.receiveWindow) {
      return this.connection.fail(errorCode.flowControlError, 'DATA beyond the window of the stream');
    }
    stream.receiveWindow -= size;
    if (ended) this.endOfInput(stream);
    if (size > length) this.connection.consumed(stream, size - length);
    if (length > 0) {
      this.connection.abuseBudget.useful(1);
      stream.onData(data.subarray(start, end));
    }
    if (!ended || stream.gone) return;
    stream.onEnd();
    if (stream.localDone) this.connection.ended(stream);
  }

  /** The stream may stay open for a long response, but does not need its window any more. */
  private endOfInput(stream: Stream): void {
    stream.remoteDone = true;
    this.connection.windows.release(stream);
  }

  // ── field blocks ──

  private onHeadersFrame(): void {
    const { reader, collector } = this;
    const { data, flags, stream } = reader;
    let { start, end } = reader;
    if (stream === 0) return this.connection.fail(errorCode.protocolError, 'HEADERS on stream 0');
    if ((flags & flag.padded) !== 0) {
      if (start === end) return this.connection.fail(errorCode.frameSizeError, 'no pad length');
      end -= data[start] as number;
      start++;
    }
    collector.selfDependent = false;
    if ((flags & flag.priority) !== 0) {
      if (end - start < 5) return this.connection.fail(errorCode.frameSizeError, 'no priority');
      collector.selfDependent = uint31(data, start) === stream;
      start += 5;
    }
    if (start > end) return this.connection.fail(errorCode.protocolError, 'padding is longer than the frame');
    const ended = (flags & flag.endStream) !== 0;
    if ((flags & flag.endHeaders) === 0) {
      const { maxHeaderBytes } = this.connection.streams.get(stream)?.headLimits ?? this.connection.limits;
      collector.begin(stream, ended, Math.max(maxHeaderBytes * 2, this.toleratedBytes));
      if (!collector.add(data, start, end)) this.onLargeBlock();
      return;
    }
    this.onFieldBlock(ended, data, start, end);
  }

  private onContinuation(): void {
    const { reader, collector } = this;
    const { stream } = collector;
    if (stream === 0) return this.connection.fail(errorCode.protocolError, 'CONTINUATION without HEADERS');
    if (!collector.add(reader.data, reader.start, reader.end)) return this.onLargeBlock();
    if ((reader.flags & flag.endHeaders) === 0) return;
    const whole = collector.finish();
    this.onFieldBlock(collector.ended, whole, 0, whole.length);
  }

  private onFieldBlock(ended: boolean, data: Buffer, start: number, end: number): void {
    const id = this.reader.stream;
    const stream = this.connection.streams.get(id);
    let kind: number = blockOf.nobody;
    if (stream !== undefined) kind = stream.expects;
    else if (this.connection.role.server && id > this.connection.lastPeer && id <= this.connection.lastTaken)
      kind = blockOf.request;
    const { limits } = this.connection;
    block.begin(kind, stream?.headLimits ?? limits, this.toleratedBytes);
    const result = this.decoder.decode(data, start, end, block);
    if (result === decodeResult.invalid) return this.connection.fail(errorCode.compressionError, 'invalid field block');
    if (result === decodeResult.tooMuch) return this.onLargeBlock();
    block.finish();
    if (this.collector.selfDependent && block.malformed === '') block.malformed = 'stream depends on itself';
    if (stream === undefined) this.onNewBlock(id, ended, kind);
    else this.onKnownBlock(stream, ended, end - start);
  }

  /**
   * Later blocks cannot be decoded without the rest of this one, so the connection is closed. A request gets a response
   * first: otherwise, a browser with too many cookies would retry forever.
   */
  private onLargeBlock(): void {
    const { connection } = this;
    const id = this.reader.stream;
    const limits = connection.streams.get(id)?.headLimits ?? connection.limits;
    const text = this.collector.inPieces ? 'header fields in too many frames' : tooManyBytesMessage(limits);
    if (!connection.role.server) return connection.fail(errorCode.enhanceYourCalm, text);
    if ((id & 1) === 1 && id > connection.lastPeer && id <= connection.lastTaken) {
      connection.lastPeer = id;
      block.begin(blockOf.request, limits);
      block.excess = text;
      connection.role.open(id, block, false);
    }
    connection.shed(new ProxyError('HeadersTooLarge', text));
  }

  private onKnownBlock(stream: Stream, ended: boolean, size: number): void {
    if (stream.remoteDone)
      return this.connection.fault(stream, errorCode.streamClosed, 'HEADERS after the end of a stream');
    stream.count(size + frameHeaderBytes, 0);
    if (stream.expects === blockOf.trailers && !ended) block.malformed ||= 'trailers do not end the stream';
    if (block.malformed !== '') return this.connection.fault(stream, errorCode.protocolError, block.malformed);
    this.connection.abuseBudget.useful(1);
    if (ended) this.endOfInput(stream);
    stream.onBlock(block, ended);
    if (ended && stream.localDone && !stream.gone) this.connection.ended(stream);
  }

  private onNewBlock(id: number, ended: boolean, kind: number): void {
    if (!this.connection.role.server) {
      if (this.isIdle(id)) return this.connection.fail(errorCode.protocolError, 'HEADERS on an idle stream');
      if (!this.connection.resets.has(id)) this.connection.fail(errorCode.streamClosed, 'HEADERS on a closed stream');
      return;
    }
    if ((id & 1) === 0) return this.connection.fail(errorCode.protocolError, 'even stream identifier');
    if (kind !== blockOf.request) {
      if (this.connection.resets.has(id) || id > this.connection.lastTaken) return;
      if (id === this.connection.lastPeer)
        return this.connection.fail(errorCode.streamClosed, 'HEADERS on a closed stream');
      return this.connection.fail(errorCode.protocolError, 'stream identifier is not new');
    }
    this.connection.lastPeer = id;
    this.opened++;
    if (this.connection.streams.size >= this.connection.limits.http2.maxStreams) {
      if (!this.connection.abuseBudget.reset()) return this.connection.calm('too many streams');
      return this.connection.resetUnknown(id, errorCode.refusedStream);
    }
    this.connection.abuseBudget.useful(4);
    this.connection.role.open(id, block, ended);
  }

  // ── other frames ──

  private onWindowUpdate(size: number): void {
    const { reader } = this;
    const { stream: id } = reader;
    if (size !== 4) return this.connection.fail(errorCode.frameSizeError, 'WINDOW_UPDATE of a wrong size');
    const increment = uint31(reader.data, reader.start);
    this.connection.idle();
    if (id === 0) {
      if (increment === 0) return this.connection.fail(errorCode.protocolError, 'WINDOW_UPDATE of 0');
      if (!this.connection.sender.open(increment))
        this.connection.fail(errorCode.flowControlError, 'window is too large');
      return;
    }
    const stream = this.connection.streams.get(id);
    if (stream === undefined) {
      if (this.isIdle(id)) this.connection.fail(errorCode.protocolError, 'WINDOW_UPDATE on an idle stream');
      return;
    }
    if (increment === 0) return this.connection.fault(stream, errorCode.protocolError, 'WINDOW_UPDATE of 0');
    stream.sendWindow += increment;
    if (stream.sendWindow > largestWindow)
      return this.connection.fault(stream, errorCode.flowControlError, 'window is too large');
    if (stream.queued > 0) this.connection.sender.list(stream);
  }

  private onRstStream(size: number): void {
    const { stream: id, data, start } = this.reader;
    if (id === 0) return this.connection.fail(errorCode.protocolError, 'RST_STREAM on stream 0');
    if (size !== 4) return this.connection.fail(errorCode.frameSizeError, 'RST_STREAM of a wrong size');
    if (this.isIdle(id)) return this.connection.fail(errorCode.protocolError, 'RST_STREAM on an idle stream');
    const stream = this.connection.streams.get(id);
    if (stream === undefined) return this.connection.idle();
    const code = uint32(data, start);
    this.connection.remove(stream);
    // A server that has responded early resets the stream with NO_ERROR (RFC 9113 8.1).
    if (this.connection.role.server && !isTimeout(stream.startedAt) && !this.connection.abuseBudget.reset())
      this.connection.calm('too many streams were reset');
    stream.onGone(this.resetCause(code));
  }

  private resetCause(code: number): ProxyError {
    if (this.connection.role.server) return code === errorCode.cancel ? cancelled : clientReset(code);
    return new ProxyError(code === errorCode.cancel ? 'UpstreamCancelled' : 'UpstreamReset', codeName(code), {
      retry: code === errorCode.refusedStream ? 'unsent' : 'idempotent',
    });
  }

  private onSettings(size: number): void {
    const { flags, stream, data, start, end } = this.reader;
    if (stream !== 0) return this.connection.fail(errorCode.protocolError, 'SETTINGS on a stream');
    if ((flags & flag.ack) !== 0) {
      if (size !== 0) return this.connection.fail(errorCode.frameSizeError, 'SETTINGS with ACK and a payload');
      if (!this.connection.peer.known)
        return this.connection.fail(errorCode.protocolError, 'the first frame is not SETTINGS');
      this.connection.windows.onSettingsAck();
      return this.connection.idle();
    }
    if (size % 6 !== 0) return this.connection.fail(errorCode.frameSizeError, 'SETTINGS of a wrong size');
    const before = this.connection.peer.initialWindow;
    const code = this.connection.peer.read(data, start, end, this.connection.role.server);
    if (code !== errorCode.noError) return this.connection.fail(code, 'invalid setting');
    this.connection.sender.encoder.resize(this.connection.peer.headerTableSize);
    const change = this.connection.peer.initialWindow - before;
    if (change !== 0 && !this.moveWindows(change))
      return this.connection.fail(errorCode.flowControlError, 'window is too large');
    this.connection.sender.writer.numbers((frameType.settings << 8) | flag.ack, 0);
    this.connection.countReply();
    this.connection.role.settled();
  }

  /** RFC 9113 6.9.2: also changes the windows of open streams, which may become negative. */
  private moveWindows(change: number): boolean {
    for (const stream of this.connection.streams.values()) {
      stream.sendWindow += change;
      if (stream.sendWindow > largestWindow) return false;
      if (stream.queued > 0) this.connection.sender.list(stream);
    }
    return true;
  }

  private onPing(size: number): void {
    const { flags, stream, data, start, end } = this.reader;
    if (stream !== 0) return this.connection.fail(errorCode.protocolError, 'PING on a stream');
    if (size !== 8) return this.connection.fail(errorCode.frameSizeError, 'PING of a wrong size');
    if ((flags & flag.ack) !== 0) {
      this.connection.idle();
      if (data.compare(drainPing, 0, 8, start, end) === 0) this.connection.role.pinged();
      return;
    }
    this.connection.sender.writer.payload((frameType.ping << 8) | flag.ack, 0, data.subarray(start, end));
    this.connection.countReply();
  }

  private onGoaway(size: number): void {
    const { stream, data, start } = this.reader;
    if (stream !== 0) return this.connection.fail(errorCode.protocolError, 'GOAWAY on a stream');
    if (size < 8) return this.connection.fail(errorCode.frameSizeError, 'GOAWAY of a wrong size');
    this.connection.idle();
    this.connection.role.goaway(uint31(data, start), uint32(data, start + 4));
  }

  /** The priority tree of RFC 7540 is not supported, but invalid dependencies are still errors. */
  private onPriority(size: number): void {
    const { stream: id, data, start } = this.reader;
    if (id === 0) return this.connection.fail(errorCode.protocolError, 'PRIORITY on stream 0');
    const stream = this.connection.streams.get(id);
    if (size !== 5) {
      if (stream === undefined) this.connection.fail(errorCode.frameSizeError, 'PRIORITY with a wrong size');
      else this.connection.fault(stream, errorCode.frameSizeError, 'PRIORITY with a wrong size');
    } else if (uint31(data, start) === id) {
      if (stream === undefined) this.connection.fail(errorCode.protocolError, 'stream depends on itself');
      else this.connection.fault(stream, errorCode.protocolError, 'stream depends on itself');
    } else {
      this.connection.idle();
    }
  }

  /** RFC 9218 7.1 */
  private onPriorityUpdate(size: number): void {
    const { stream, data, start, end } = this.reader;
    if (stream !== 0) return this.connection.fail(errorCode.protocolError, 'PRIORITY_UPDATE on a stream');
    if (size < 4) return this.connection.fail(errorCode.frameSizeError, 'PRIORITY_UPDATE of a wrong size');
    const id = uint31(data, start);
    if (id === 0 || !this.connection.role.server) {
      return this.connection.fail(errorCode.protocolError, 'PRIORITY_UPDATE of nothing');
    }
    const of = this.connection.streams.get(id);
    if (of !== undefined && size <= maxPriority) {
      of.urgency = urgencyOf(data.toString('latin1', start + 4, end));
      this.connection.sender.relist(of);
    }
    this.connection.idle();
  }

  private isIdle(id: number): boolean {
    const own = ((id & 1) === 1) !== this.connection.role.server;
    return own ? id > this.connection.lastOwn : id > this.connection.lastPeer;
  }
}

function clientReset(code: number): ProxyError {
  return new ProxyError('ClientAbort', `the client reset the stream: ${codeName(code)}`);
}

/** Shared, because clients cancel most when the thread can least afford a stack trace for each stream. */
const cancelled = clientReset(errorCode.cancel);
