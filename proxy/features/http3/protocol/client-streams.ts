// The unidirectional streams of a client (RFC 9114 6.2): its control stream, and the two of QPACK. Without push and dynamic
// tables nothing on them changes what we do, so they are only checked.

import {
  ConnectionError,
  errorCode,
  FrameReader,
  type FrameSink,
  frameType,
  isKnownFrame,
  readVarint,
  varintEnd,
} from './frames.ts';
import type { QuicConnection } from './quic-connection.ts';

const streamType = { control: 0, push: 1, encoder: 2, decoder: 3 } as const;
const readBytes = 16 * 1024;
const maxSettingsBytes = 4096;

interface Incoming {
  /** -1 until all bytes of the stream type have arrived. `start` collects them. */
  type: number;
  start: Buffer;
}

export class ClientStreams implements FrameSink {
  readonly readDone = false;
  private readonly quic: QuicConnection;
  /** Called for each frame or instruction without effect. */
  private readonly countIdleFrame: () => void;
  private readonly streams = new Map<number, Incoming>();
  private readonly control = new FrameReader(this);
  private hasSettings = false;
  private maxPushId = -1;
  private goawayId = Number.POSITIVE_INFINITY;
  private isInCancellation = false;

  constructor(quic: QuicConnection, countIdleFrame: () => void) {
    this.quic = quic;
    this.countIdleFrame = countIdleFrame;
  }

  read(id: number): void {
    const { quic } = this;
    const stream = this.streams.getOrInsertComputed(id, () => ({ type: -1, start: Buffer.alloc(0) }));
    let data: Buffer;
    do {
      data = quic.read(id, readBytes);
      if (!this.take(stream, data)) {
        this.streams.delete(id);
        quic.stop(id, errorCode.streamCreationError);
        return this.countIdleFrame();
      }
    } while (data.length === readBytes && quic.state === 'open');
    if (quic.state === 'open') return;
    if (stream.type !== -1) throw new ConnectionError(errorCode.closedCriticalStream, 'a critical stream was closed');
    this.streams.delete(id);
    this.countIdleFrame();
  }

  /** Returns false for an unknown type of stream. */
  private take(stream: Incoming, received: Buffer): boolean {
    let data = received;
    if (stream.type === -1) {
      stream.start = Buffer.concat([stream.start, received]);
      const end = varintEnd(stream.start, 0);
      if (end > stream.start.length) return true;
      const type = readVarint(stream.start, 0);
      if (type > streamType.decoder) return false;
      if (type === streamType.push || [...this.streams.values()].some((other) => other.type === type)) {
        throw new ConnectionError(errorCode.streamCreationError, `unexpected stream of type ${type}`);
      }
      data = stream.start.subarray(end);
      stream.type = type;
      stream.start = Buffer.alloc(0);
    }
    if (stream.type === streamType.control) this.control.read(data);
    else if (stream.type === streamType.encoder) for (const byte of data) this.onEncoderByte(byte);
    else for (const byte of data) this.onDecoderByte(byte);
    return true;
  }

  /** Only "set the capacity to 0" is possible (RFC 9204 4.3). */
  private onEncoderByte(byte: number): void {
    if (byte !== 0x20) throw new ConnectionError(errorCode.encoderStreamError, 'there is no dynamic table');
    this.countIdleFrame();
  }

  /** Only "stream cancellation" is possible, because our blocks need no acknowledgement (RFC 9204 4.4). */
  private onDecoderByte(byte: number): void {
    if (this.isInCancellation) {
      this.isInCancellation = byte >= 0x80;
    } else if ((byte & 0xc0) === 0x40) {
      this.isInCancellation = byte === 0x7f;
      this.countIdleFrame();
    } else {
      throw new ConnectionError(errorCode.decoderStreamError, 'there is nothing to acknowledge');
    }
  }

  onFrame(type: number, length: number): 'whole' | 'skip' {
    if (!this.hasSettings) {
      if (type !== frameType.settings) throw new ConnectionError(errorCode.missingSettings, 'SETTINGS must come first');
      if (length > maxSettingsBytes) throw new ConnectionError(errorCode.excessiveLoad, 'SETTINGS is too large');
      this.hasSettings = true;
      return 'whole';
    }
    this.countIdleFrame();
    if (!isKnownFrame(type)) return 'skip';
    if (type !== frameType.goaway && type !== frameType.maxPushId && type !== frameType.cancelPush) {
      throw new ConnectionError(errorCode.frameUnexpected, `frame of type ${type} on the control stream`);
    }
    if (length > 8) throw new ConnectionError(errorCode.frameError, `frame of type ${type} is too long`);
    return 'whole';
  }

  onPayload(type: number, data: Buffer): void {
    const numbers: number[] = [];
    let at = 0;
    for (; varintEnd(data, at) <= data.length; at = varintEnd(data, at)) numbers.push(readVarint(data, at));
    const fits = type === frameType.settings ? numbers.length % 2 === 0 : numbers.length === 1;
    if (at !== data.length || !fits) throw new ConnectionError(errorCode.frameError, `malformed frame of type ${type}`);
    if (type === frameType.settings) return checkSettings(numbers.filter((_, index) => index % 2 === 0));
    const [id = 0] = numbers;
    if (type === frameType.goaway && id <= this.goawayId) this.goawayId = id;
    else if (type === frameType.maxPushId && id >= this.maxPushId) this.maxPushId = id;
    else throw new ConnectionError(errorCode.idError, `wrong push ID in a frame of type ${type}`);
  }
}

/** RFC 9114 7.2.4. */
function checkSettings(ids: readonly number[]): void {
  const exact = ids.filter((id) => Number.isSafeInteger(id));
  if (new Set(exact).size < exact.length) throw new ConnectionError(errorCode.settingsError, 'a setting is repeated');
  if (ids.some((id) => id === 0 || (id >= 2 && id <= 5))) {
    throw new ConnectionError(errorCode.settingsError, 'a setting of HTTP/2');
  }
}
