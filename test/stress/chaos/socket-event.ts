import type { WebSocket } from 'ws';

/** Waits for the next event of a WebSocket. An error or an earlier close is a failure. */
export function event(socket: WebSocket, name: 'open' | 'message' | 'close'): Promise<unknown> {
  return new Promise((resolve, reject) => {
    const cleanUp = (): void => {
      socket.off(name, done);
      socket.off('error', failed);
      socket.off('close', closed);
    };
    const done = (value: unknown): void => {
      cleanUp();
      resolve(value);
    };
    const failed = (error: Error): void => {
      cleanUp();
      reject(error);
    };
    const closed = (code: number): void => failed(new Error(`closed with ${code}`));
    socket.on(name, done);
    socket.on('error', failed);
    if (name !== 'close') socket.on('close', closed);
  });
}
