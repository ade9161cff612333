/** What HTTP/3 needs from a QUIC connection. Nothing leaves before the end of the next turn. */
export interface Link {
  /** Where write() takes its bytes from. Any other call may change or replace it. */
  readonly buffer: Buffer;
  /** Bytes that QUIC holds for the connection. */
  readonly memory: number;
  /** Of the stream that was read last. */
  readonly state: 'open' | 'ended' | 'reset';
  /** With `max` 0, it only notices a reset. */
  read(stream: number, max: number): Buffer;
  /** Returns the accepted bytes, or -1 if the stream is closed. `last` ends the stream if all are accepted. */
  write(stream: number, size: number, last: boolean): number;
  /** Higher numbers are sent first. The default is 0. */
  prioritize(stream: number, priority: number): void;
  reset(stream: number, code: number): void;
  stop(stream: number, code: number): void;
  /** Opens a unidirectional stream. Returns -1 if the client allows none. */
  open(): number;
  ping(): void;
  close(code: number, reason: string): void;
  /** Asks for a turn. */
  wake(): void;
}
