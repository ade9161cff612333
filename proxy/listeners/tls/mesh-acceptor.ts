// Mutual TLS for the mesh on a cleartext port. The first byte distinguishes TLS from cleartext, and the mode decides
// whether cleartext is served. A TLS client must have a mesh certificate, and never gets a session ticket.
//
// New credentials apply to the next handshake. Open connections stay until the caller's certificate expires: callers
// replace their connections when they renew, and closing them here could lose a request in flight.

import type { TLSSocket } from 'node:tls';
import type { MeshCredentials } from '#proxy/common/contract/mesh-identity.ts';
import type { ListenerContent } from '#proxy/common/contract/units/units.ts';
import { addressOf, setMeshCaller, type ServedConnection } from '#proxy/protocols/http/server-context.ts';
import { startTimer } from '#proxy/common/process/timers.ts';
import type { PendingConnection } from '../pending-connection.ts';
import { TlsAcceptor, type TlsDeps, type TlsOwner } from './tls-acceptor.ts';

export class MeshAcceptor {
  mode: ListenerContent['meshTls'] = undefined;
  private readonly deps: TlsDeps | undefined;
  private readonly owner: TlsOwner;
  private acceptor: TlsAcceptor | null = null;
  private credentials: MeshCredentials | null = null;

  constructor(deps: TlsDeps | undefined, owner: TlsOwner) {
    this.deps = deps;
    this.owner = {
      handshakeTimeout: owner.handshakeTimeout,
      onSecure(raw, socket) {
        const [, id] = /^URI:(spiffe:\/\/[^\s,]+)$/.exec(socket.getPeerX509Certificate()?.subjectAltName ?? '') ?? [];
        if (id === undefined) return void socket.destroy();
        setMeshCaller(socket, id);
        owner.onSecure(raw, socket);
      },
    };
  }

  /** `hello` is the data that was read. The connection is closed if there is no certificate to serve. */
  accept(pending: PendingConnection, hello: Buffer): void {
    const acceptor = this.mode === undefined ? null : this.current();
    if (acceptor === null) return pending.close();
    pending.secure(hello);
    acceptor.accept(pending.socket);
  }

  /** Returns true if the mode forbids cleartext, and has then reset the connection. */
  refusesCleartext(pending: PendingConnection): boolean {
    if (this.mode !== 'strict') return false;
    const detail = 'the mesh is strict, and the caller has not used TLS';
    this.deps?.onFailed?.({ reason: 'no-certificate', detail, host: '', client: addressOf(pending.socket) });
    pending.destroy();
    return true;
  }

  /** Whether the mode forbids a connection that is already open. */
  forbids({ peer }: ServedConnection): boolean {
    return this.mode === 'strict' && peer !== undefined && peer.tls === undefined;
  }

  dispose(): void {
    this.acceptor?.dispose();
  }

  private current(): TlsAcceptor | null {
    const { deps } = this;
    const credentials = deps?.mesh?.() ?? null;
    if (deps === undefined || credentials === null) return null;
    if (credentials === this.credentials) return this.acceptor;
    const { certificate, key, roots } = credentials;
    const own = { name: 'mesh', content: { certificate, key, names: [], notBefore: 0, notAfter: 0 } };
    const certificates = { select: () => own, find: () => own, isServed: () => true };
    this.dispose();
    this.credentials = credentials;
    this.acceptor = new TlsAcceptor(
      {
        minVersion: 'TLSv1.3',
        maxVersion: 'TLSv1.3',
        ciphers: ['TLS_AES_128_GCM_SHA256', 'TLS_CHACHA20_POLY1305_SHA256', 'TLS_AES_256_GCM_SHA384'],
        curves: ['X25519MLKEM768', 'X25519', 'P-256'],
        clientAuth: 'required',
        ca: roots,
        crl: '',
        defaultCertificate: own.name,
      },
      { ...deps, certificates },
      this.owner,
    );
    return this.acceptor;
  }
}

/** When the certificate of a mesh caller expires, closes its connection after the current requests. */
export function closeAtExpiry(connection: ServedConnection, socket: TLSSocket): void {
  const tls = connection.peer?.tls;
  if (tls?.meshId === undefined || tls.certificate === null) return;
  const leftMs = tls.certificate.x509.validToDate.getTime() - Date.now();
  const timer = startTimer(() => connection.close(), Math.max(0, leftMs)).unref();
  socket.once('close', () => clearTimeout(timer));
}
