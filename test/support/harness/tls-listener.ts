// A standalone TLS listener with certificates for the given names. It records all of its events.

import type { CertificateContent, ListenerContent, TlsContent } from '#proxy/common/contract/units/units.ts';
import type { Exchange } from '#proxy/protocols/exchange/exchange.ts';
import { connectionLimits, type ConnectionLimits } from '#proxy/protocols/http/limits.ts';
import type { HandshakeFailure } from '#proxy/listeners/tls/handshake-failure.ts';
import { openListener, type Listener } from '#proxy/listeners/listener.ts';
import type { ListenerOptions } from '#proxy/listeners/listener-options.ts';
import type { ServedCertificate } from '#proxy/listeners/tls/tls-contexts.ts';
import { selfMadeCertificate, type KeyedCertificate } from '#proxy/common/primitives/crypto/certificate.ts';
import { newTicketSecret, TicketSecrets, type TicketSecret } from '#proxy/common/primitives/crypto/ticket-keys.ts';
import { answer } from './http1-harness.ts';
import { listenerContent } from '../fixtures/listener-content.ts';
import { certificateContent, tlsContent } from '../fixtures/tls.ts';

/** A certificate and key in the form that a TLS client takes. */
export function pair({ certificate, key }: KeyedCertificate): { readonly cert: string; readonly key: string } {
  return { cert: certificate, key };
}

export interface TlsListener extends AsyncDisposable {
  readonly listener: Listener;
  readonly exchanges: Exchange[];
  readonly unusable: string[];
  /** Hosts that got the default certificate. */
  readonly defaulted: string[];
  readonly failures: [HandshakeFailure, string][];
  readonly kept: { readonly contexts: number };
  readonly tickets: TicketSecrets;
  readonly connections: Int32Array;
  until(condition: () => boolean): Promise<void>;
  put(unit: string, certificate: KeyedCertificate | CertificateContent, ...names: string[]): void;
  remove(unit: string): void;
  update(tls: Partial<TlsContent>): void;
}

export type Certificates = Readonly<Record<string, readonly [KeyedCertificate, ...string[]]>>;

export interface TlsListenerOptions {
  readonly listener?: string;
  readonly secret?: TicketSecret;
  readonly maxHandshakes?: number;
  readonly now?: () => number;
  readonly limits?: Partial<ConnectionLimits>;
  readonly transportOf?: ListenerOptions['transportOf'];
  readonly hostTls?: ListenerOptions['hostTls'];
  readonly handshakes?: ListenerOptions['handshakes'];
  readonly content?: Partial<ListenerContent>;
  readonly handler?: (exchange: Exchange) => void;
}

export async function startTls(
  certificates: Certificates,
  tls: Partial<TlsContent>,
  options: TlsListenerOptions = {},
): Promise<TlsListener> {
  const served = new Map<string, ServedCertificate>();
  const exchanges: Exchange[] = [];
  const unusable: string[] = [];
  const defaulted: string[] = [];
  const failures: [HandshakeFailure, string][] = [];
  const kept = { contexts: 0 };
  const connections = new Int32Array(new SharedArrayBuffer(4));
  const put: TlsListener['put'] = (name, certificate, ...names) => {
    const content = 'notAfter' in certificate ? { ...certificate, names } : certificateContent(certificate, ...names);
    served.set(name, { name, content });
  };
  for (const [name, [certificate, ...names]] of Object.entries(certificates)) put(name, certificate, ...names);
  const contentOf = (changes: Partial<TlsContent>) =>
    listenerContent({ protocol: 'https', tls: tlsContent(changes), ...options.content });
  const tickets = new TicketSecrets(options.secret ?? newTicketSecret(options.now?.()));
  const listener = await openListener({
    content: contentOf(tls),
    limits: { ...connectionLimits, ...options.limits },
    reusePort: false,
    connections,
    ...(options.transportOf && { transportOf: options.transportOf }),
    ...(options.hostTls && { hostTls: options.hostTls }),
    handshakes: options.handshakes,
    handler(exchange) {
      exchanges.push(exchange);
      if (options.handler !== undefined) options.handler(exchange);
      else answer(exchange, `${exchange.head.scheme} ${exchange.peer.tls?.servername ?? ''}`);
    },
    tls: {
      listener: options.listener ?? 'listener/test',
      certificates: {
        select: (host) => [...served.values()].find(({ content }) => content.names.includes(host)) ?? null,
        find: (name) => served.get(name) ?? null,
        isServed: () => true,
      },
      selfMade: { name: 'self-made', content: certificateContent(selfMadeCertificate(Date.now())) },
      onDefault: (host, { name }) => defaulted.push(`${host} ${name}`),
      tickets,
      onFailed: ({ reason, detail }) => failures.push([reason, detail]),
      onContext: (change) => (kept.contexts += change),
      ...(options.maxHandshakes === undefined ? {} : { maxHandshakes: options.maxHandshakes }),
      wallClock: options.now ?? (() => Date.now()),
      onUnusable: (name) => unusable.push(name),
    },
  });
  listener.update(contentOf(tls));
  return {
    listener,
    exchanges,
    unusable,
    defaulted,
    failures,
    kept,
    tickets,
    connections,
    async until(condition) {
      while (!condition()) await new Promise((resolve) => setImmediate(resolve));
    },
    put,
    remove: (name) => void served.delete(name),
    update: (changes) => listener.update(contentOf(changes)),
    [Symbol.asyncDispose]: () => listener.close(),
  };
}
