/**
 * What HTTP/3 needs from a QUIC connection. Packets are sent at the end of the next turn: the pass over all connections with
 * pending work, which runs once per iteration of the event loop.
 */
export interface QuicConnection {
  /** Where write() takes its bytes from. Any other call may change or replace it. */
  readonly buffer: Buffer;
  /** Bytes that QUIC holds for the connection. */
  readonly memory: number;
  /** The smoothed round-trip time. */
  readonly roundTripMs: number;
  /** The state of the stream that was read last. */
  readonly state: 'open' | 'ended' | 'reset';
  /** Reads up to `max` bytes and sets `state`. With 0, it only checks whether the stream was reset. */
  read(stream: number, max: number): Buffer;
  /** Makes the receive window of a stream `growth` bytes larger than at its start. */
  setStreamGrowth(stream: number, growth: number): void;
  /** Sets the receive window that all streams share. */
  setConnectionWindow(bytes: number): void;
  /** Returns the accepted bytes, or -1 if the stream is closed. `last` ends the stream if all are accepted. */
  write(stream: number, size: number, last: boolean): number;
  /** Higher numbers are sent first. The default is 0. */
  prioritize(stream: number, priority: number): void;
  /** Aborts our half of a stream (RESET_STREAM). */
  reset(stream: number, code: number): void;
  /** Asks the client to abort its half (STOP_SENDING). */
  stop(stream: number, code: number): void;
  /** Opens a unidirectional stream. Returns -1 if the client allows none. */
  open(): number;
  ping(): void;
  close(code: number, reason: string): void;
  /** Schedules a turn that includes this connection. */
  wake(): void;
}
