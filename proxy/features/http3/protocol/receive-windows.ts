// Gives QUIC the sizes of the receive windows of a connection. They follow the rules of HTTP/2, and share its memory.

import { type GrowingStream, GrowingWindows, minRoundTripMs } from '#proxy/protocols/http2/growing-windows.ts';
import { http2Limits } from '#proxy/protocols/http2/limits.ts';
import type { QuicConnection } from './quic-connection.ts';

export class ReceiveWindows extends GrowingWindows {
  private readonly quic: QuicConnection;

  constructor(quic: QuicConnection) {
    super(http2Limits);
    this.quic = quic;
  }

  /** The reader of a request body has taken `bytes`. */
  consumed(stream: GrowingStream, bytes: number): void {
    this.roundTripMs = this.quic.roundTripMs;
    if (this.roundTripMs < minRoundTripMs && this.growth === 0) return;
    if (this.resize(stream, bytes, performance.now()) === 0) return;
    this.quic.setStreamGrowth(stream.id, stream.growth?.bytes ?? 0);
  }

  /**
   * quinn only renews the client's credit once an eighth of the window has been read. That eighth is added to the growth,
   * so that other requests can still reach it while a stalled upload holds all of its grown window.
   */
  protected onConnectionResized(): void {
    this.quic.setConnectionWindow(this.limits.connectionWindow + Math.ceil((this.growth * 8) / 7));
  }
}
