import { readFileSync } from 'node:fs';
import { connect, createServer, type Socket } from 'node:net';
import { describe, expect, it } from 'vitest';
import { listen } from '#test/support/ports.ts';
import { ListenSockets } from './listen-sockets.ts';

const ignore = (): void => undefined;

/** Listening sockets of a port, as the kernel sees them. */
function listening(port: number): number {
  const place = `0100007F:${port.toString(16).toUpperCase().padStart(4, '0')}`;
  const listenState = '0A';
  const rows = readFileSync('/proc/net/tcp', 'utf8').split('\n');
  return rows.map((row) => row.trim().split(/\s+/)).filter((row) => row[1] === place && row[3] === listenState).length;
}

/** Whether the kernel timer of an accepted connection is the keep-alive timer. */
function probed({ localPort = 0, remotePort = 0 }: Socket): boolean {
  const place = (port: number): string => `0100007F:${port.toString(16).toUpperCase().padStart(4, '0')}`;
  const probing = '02:';
  const rows = readFileSync('/proc/net/tcp', 'utf8').split('\n');
  const row = rows
    .map((each) => each.trim().split(/\s+/))
    .find((each) => each[1] === place(localPort) && each[2] === place(remotePort));
  return row?.[5]?.startsWith(probing) === true;
}

function closed(socket: Socket): Promise<void> {
  return new Promise((resolve) => socket.once('close', () => resolve()));
}

describe.runIf(process.platform === 'linux')('the sockets of a listener', () => {
  it('are several on a shared port, so that simultaneous clients are accepted in fewer turns', async () => {
    const sockets = new ListenSockets((socket) => socket.destroy(), ignore);
    await sockets.listen({ host: '127.0.0.1', port: 0, reusePort: true });
    expect(listening(sockets.port)).toBe(8);
    sockets.close();
    expect(sockets.listening).toBe(false);
  });

  it('are just one on an exclusive port', async () => {
    const sockets = new ListenSockets((socket) => socket.destroy(), ignore);
    await sockets.listen({ host: '127.0.0.1', port: 0, reusePort: false });
    expect(listening(sockets.port)).toBe(1);
    sockets.close();
  });

  it('all accept connections', async () => {
    let accepted = 0;
    const sockets = new ListenSockets((socket) => {
      accepted++;
      socket.destroy();
    }, ignore);
    await sockets.listen({ host: '127.0.0.1', port: 0, reusePort: true });
    // The kernel chooses by the client's port, so each socket gets some of the 200 connections.
    await Promise.all(
      Array.from({ length: 200 }, () => {
        const client = connect(sockets.port, '127.0.0.1').on('error', ignore);
        client.resume();
        return closed(client);
      }),
    );
    expect(accepted).toBe(200);
    sockets.close();
  });

  it('have the kernel send keep-alive probes to silent clients', async () => {
    const accepted = Promise.withResolvers<Socket>();
    const sockets = new ListenSockets(accepted.resolve, ignore);
    await sockets.listen({ host: '127.0.0.1', port: 0, reusePort: false });
    const client = connect(sockets.port, '127.0.0.1').on('error', ignore);
    const socket = await accepted.promise;
    expect(probed(socket)).toBe(true);
    client.destroy();
    socket.destroy();
    sockets.close();
  });

  it('are all closed when the port is in use', async () => {
    const other = createServer();
    await listen(other);
    const { port } = other.address() as { port: number };
    const sockets = new ListenSockets(ignore, ignore);
    await expect(sockets.listen({ host: '127.0.0.1', port, reusePort: true })).rejects.toMatchObject({
      code: 'EADDRINUSE',
    });
    expect(sockets.listening).toBe(false);
    other.close();
  });
});
