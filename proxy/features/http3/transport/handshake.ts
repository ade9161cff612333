// Answers the callbacks of one TLS handshake (quic/src/tls.rs) with the same settings as TCP: the certificate for the name, the
// policy for client certificates of the port or host, and the fleet's ticket secret.

import type { X509Certificate } from 'node:crypto';
import type { ClientPolicy } from '#proxy/common/contract/units/host-tls.ts';
import type { TlsContent } from '#proxy/common/contract/units/units.ts';
import { ticketKeys } from '#proxy/common/primitives/crypto/ticket-keys.ts';
import type { Address } from '#proxy/common/primitives/net/address.ts';
import { codesIn } from '#proxy/listeners/tls/client-hello.ts';
import { supportBySchemes } from '#proxy/listeners/tls/client-support.ts';
import { ClientVerifier } from '#proxy/listeners/tls/client-verifier.ts';
import type { HandshakeFailure } from '#proxy/listeners/tls/handshake-failure.ts';
import type { TlsDeps } from '#proxy/listeners/tls/tls-acceptor.ts';
import type { ServedCertificate } from '#proxy/listeners/tls/tls-contexts.ts';
import { streamFor } from '#proxy/listeners/tls/tls-dispatcher.ts';
import type { TransportOwner } from '#proxy/listeners/transport.ts';
import type { Peer } from '#proxy/protocols/exchange/exchange.ts';
import { deadlineIn } from '#proxy/protocols/http/clock.ts';
import { hostOfName, peerCertificate, type ServerContext } from '#proxy/protocols/http/server-context.ts';
import { allowsSuite, exchangeKeys, openTicket, sealTicket, type Signer, signerOf, suites } from './algorithms.ts';
import { findings, readChain, type Trust, trustOf } from './client-policy.ts';
import { question } from './module.ts';

interface Addresses {
  readonly from: Address;
  readonly localAddress: string;
}

const yes = Buffer.alloc(0);
/**
 * How long a partial ClientHello gets no acknowledgement. Only a repeated datagram can cause a later one, and a client
 * that has lost a datagram then learns which one.
 */
const silenceMs = 500;

export class Handshake {
  readonly deadline: number;
  /** The listener's context when the handshake began. */
  readonly context: ServerContext;
  private readonly content: TlsContent;
  private readonly owner: TransportOwner;
  private readonly deps: TlsDeps;
  private readonly addresses: Addresses;
  private readonly silentUntil = performance.now() + silenceMs;
  private host = '';
  private suite = 0;
  private signer: Signer | null = null;
  private hostPolicy: ClientPolicy | undefined;
  private trust: Trust | null = null;
  private certificate: X509Certificate | undefined;
  private finding = '';
  private reported = false;

  constructor(content: TlsContent, owner: TransportOwner, addresses: Addresses) {
    if (owner.options.tls === undefined) throw new Error('the listener was opened without TLS settings');
    this.content = content;
    this.owner = owner;
    this.deps = owner.options.tls;
    this.addresses = addresses;
    this.context = owner.context;
    this.deadline = deadlineIn(owner.handshakeTimeout);
  }

  get address(): string {
    return this.addresses.from.host;
  }

  awaitsHelloFrom({ address, port }: { readonly address: string; readonly port: number }): boolean {
    const { from } = this.addresses;
    const isWaiting = this.suite === 0 && !this.reported;
    return isWaiting && from.port === port && from.host === address && performance.now() < this.silentUntil;
  }

  /** A result of null fails the handshake. For a session ticket, it only means that none is issued or accepted. */
  answer(asked: number, number: number, data: Buffer): Buffer | null {
    switch (asked) {
      case question.hello:
        return this.choose(data, number);
      case question.trust:
        return Buffer.from(this.trust?.parts[number] ?? '');
      case question.sign:
        return this.signer?.sign(data) ?? null;
      case question.exchange:
        return exchangeKeys(number, data);
      case question.client:
        return this.admits(data, findings[number] ?? 'CERT_UNTRUSTED') ? yes : null;
      // A resumed session skips the check of the client's certificate, so there are no tickets where one is requested.
      case question.seal:
        return this.trust === null ? sealTicket(this.ticketKey(), data) : null;
      case question.open:
        return this.trust === null ? openTicket(this.ticketKey(), data) : null;
      default:
        this.report(failureOf(number), data.toString());
        return null;
    }
  }

  report(reason: HandshakeFailure, detail: string): void {
    if (!this.reported) this.deps.onFailed?.({ reason, detail, host: this.host, client: this.address });
    this.reported = true;
  }

  peer(): Peer {
    const { certificate, hostPolicy, finding, addresses } = this;
    const tls = {
      servername: this.host,
      protocol: 'TLSv1.3',
      cipher: suites.get(this.suite) ?? '',
      authorized: certificate !== undefined && finding === '',
      clientPolicy: hostPolicy?.id,
      certificateError: hostPolicy === undefined ? undefined : finding,
      certificate: certificate === undefined ? null : peerCertificate(certificate),
      meshId: undefined,
    };
    const { from, localAddress } = addresses;
    return { address: from.host, port: from.port, localAddress, localPort: this.owner.address.port, tls };
  }

  /** `hello` has the server name, a zero byte, and the client's signature schemes. */
  private choose(hello: Buffer, suite: number): Buffer | null {
    const nameEnd = hello.indexOf(0);
    const host = hostOfName(hello.toString('latin1', 0, nameEnd));
    const { content } = this;
    this.host = host;
    this.suite = suite;
    if (!allowsSuite(content, suite)) {
      this.report('parameters', 'no shared cipher suite');
      return null;
    }
    // As on TCP, the settings of a host cannot bypass those of the port.
    const settings = content.clientAuth === 'none' ? this.owner.options.hostTls?.of(host) : undefined;
    if (streamFor(this.owner.options.hostTls, host, content.clientAuth !== 'none') !== null) {
      this.report('policy', 'a host with a TLSRoute or TLS passthrough has no HTTP/3');
      return null;
    }
    this.hostPolicy = settings?.clients;
    const policy = content.clientAuth === 'none' ? this.hostPolicy : content;
    try {
      this.trust = policy === undefined ? null : trustOf(policy, this.deps.wallClock());
    } catch {
      this.report('policy', 'cannot read the CA for client certificates');
      return null;
    }
    const served = this.certificateFor(host, hello.subarray(nameEnd + 1));
    this.signer = signerOf(served);
    const head = Buffer.alloc(7);
    head.writeUInt16LE(this.signer?.scheme ?? 0, 0);
    head.writeUInt8(content.clientAuth === 'required' ? 1 : 0, 2);
    head.writeUInt32LE(this.trust?.number ?? 0, 3);
    return Buffer.concat([head, Buffer.from(served.content.certificate)]);
  }

  private certificateFor(host: string, schemes: Buffer): ServedCertificate {
    const { certificates, selfMade, onDefault } = this.deps;
    const now = this.deps.wallClock();
    const supports = certificates.hasKeyChoice?.() === true ? supportBySchemes(codesIn(schemes)) : undefined;
    const own = host === '' ? null : certificates.select(host, now, supports);
    if (own !== null && signerOf(own) !== null) return own;
    const { defaultCertificate } = this.content;
    const found = defaultCertificate === null ? null : certificates.find(defaultCertificate, now);
    const served = found !== null && signerOf(found) !== null ? found : selfMade;
    if (host !== '' && own === null) onDefault?.(host, served);
    return served;
  }

  /** Whether the handshake may go on with this client certificate. A host's own policy is enforced on each request instead. */
  private admits(chain: Buffer, finding: string): boolean {
    try {
      this.certificate = readChain(chain);
    } catch {
      return false;
    }
    const { hostPolicy } = this;
    this.finding =
      hostPolicy === undefined ? finding : new ClientVerifier(hostPolicy).check(this.certificate, finding).error;
    if (finding === '' || hostPolicy !== undefined || this.content.clientAuth === 'requested') return true;
    this.report('refused', finding);
    return false;
  }

  private ticketKey(): Buffer {
    const { tickets, wallClock, listener } = this.deps;
    const scope = { listener: `${listener} quic`, clientAuth: 'none', ca: '', crl: '' };
    return ticketKeys(tickets.at(wallClock()), scope).subarray(0, 32);
  }
}

const fromClient = 0x1_0000;
const alertBase = 0x100;
const failureByAlert: Readonly<Record<number, HandshakeFailure>> = {
  40: 'parameters',
  116: 'no-certificate',
  120: 'alpn',
};

/** `code`: see `report_failure` in quic/src/server.rs. Alerts 42 to 48 are about certificates. */
function failureOf(code: number): HandshakeFailure {
  const alert = (code & ~fromClient) - alertBase;
  if (alert >= 42 && alert <= 48) return code >= fromClient ? 'distrusted' : 'refused';
  return code >= fromClient ? 'closed' : (failureByAlert[alert] ?? 'other');
}
