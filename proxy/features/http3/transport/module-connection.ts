// Implements the QUIC connection that HTTP/3 needs with calls of the WebAssembly module.

import type { QuicConnection } from '../protocol/quic-connection.ts';
import { type Quic, readState } from './module.ts';

const nothing = Buffer.alloc(0);

export class ModuleConnection implements QuicConnection {
  readonly wake: () => void;
  state: QuicConnection['state'] = 'open';
  private readonly quic: Quic;
  private readonly id: number;

  constructor(quic: Quic, id: number, wake: () => void) {
    this.quic = quic;
    this.id = id;
    this.wake = wake;
  }

  get buffer(): Buffer {
    return this.quic.buffer;
  }

  get memory(): number {
    return this.quic.call((quic) => quic.memory_of(this.id));
  }

  get roundTripMs(): number {
    return this.quic.call((quic) => quic.round_trip_ms(this.id));
  }

  setStreamGrowth(stream: number, growth: number): void {
    this.quic.call((quic) => quic.set_stream_growth(this.id, stream, growth));
  }

  setConnectionWindow(bytes: number): void {
    this.quic.call((quic) => quic.set_connection_window(this.id, bytes));
  }

  read(stream: number, max: number): Buffer {
    const result = this.quic.call((quic) => quic.read(this.id, stream, max), readState.reset);
    const state = result & 3;
    this.state = state === readState.open ? 'open' : state === readState.ended ? 'ended' : 'reset';
    if (result < 4) return nothing;
    const data = Buffer.allocUnsafe(result >>> 2);
    this.buffer.copy(data, 0, 0, data.length);
    return data;
  }

  write(stream: number, size: number, last: boolean): number {
    return this.quic.call((quic) => quic.write(this.id, stream, size, last ? 1 : 0), -1);
  }

  prioritize(stream: number, priority: number): void {
    this.quic.call((quic) => quic.prioritize(this.id, stream, priority));
  }

  reset(stream: number, code: number): void {
    this.quic.call((quic) => quic.reset(this.id, stream, code));
  }

  stop(stream: number, code: number): void {
    this.quic.call((quic) => quic.stop(this.id, stream, code));
  }

  open(): number {
    return this.quic.call((quic) => quic.open(this.id), -1);
  }

  ping(): void {
    this.quic.call((quic) => quic.ping(this.id));
  }

  close(code: number, reason: string): void {
    const size = this.buffer.write(reason, 0, 200);
    this.quic.call((quic) => quic.close(this.id, code, size));
  }
}
