import { connect, type ConnectionOptions } from 'node:tls';

/** The alternative names of the certificate that a server presents, or '' if the handshake fails. */
export function namesServed(target: ConnectionOptions): Promise<string> {
  return new Promise((resolve) => {
    const socket = connect(target);
    socket.on('secureConnect', () => {
      const names = socket.getPeerX509Certificate()?.subjectAltName ?? '';
      socket.destroy();
      resolve(names);
    });
    socket.on('error', () => resolve(''));
  });
}
