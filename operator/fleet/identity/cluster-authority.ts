// The operator's CA in a cluster. Its keys are in the Secret `<release>-ca` and the proxies' trust bundle in the
// ConfigMap of the same name; the first replica creates both. Every replica watches them and issues its own server
// certificate. Only the leader changes them, step by step (key-ring.ts). To rotate the CA, annotate the Secret with
// `easegress.megaease.com/rotate` (any value), or delete it.

import { createPrivateKey, X509Certificate } from 'node:crypto';
import type { ApiDeps } from '#operator/kubernetes/client/deps.ts';
import type { Leadership } from '#operator/kubernetes/election/leadership.ts';
import { OwnObject, type OwnContent } from '#operator/kubernetes/own-object.ts';
import { messageOf } from '#proxy/common/primitives/errors.ts';
import { operatorName } from '#proxy/common/contract/messages.ts';
import { createAuthority, issueServer, type KeyedCertificate } from '#proxy/common/primitives/crypto/certificate.ts';
import { authorityLifeMs, authorityName, derivedFrom, serverLifeMs, validity, type Authority } from './authority.ts';
import { bundleOf, turned, type KeyRing } from './key-ring.ts';
import { linksAfter, linksBelongTo } from './links.ts';

export interface ClusterAuthorityOptions extends ApiDeps {
  readonly namespace: string;
  readonly release: string;
  readonly leadership: Leadership;
  /** Aborts a start that is waiting for the API server. */
  readonly signal?: AbortSignal;
  readonly overlapMs?: number;
  readonly retainMs?: number;
  /** The name of the Secret and the ConfigMap. Default: `<release>-ca`. */
  readonly name?: string;
  readonly commonName?: string;
}

const prefix = 'easegress.megaease.com/';
const marks = {
  rotate: `${prefix}rotate`,
  nextFrom: `${prefix}next-issues-from`,
  formerUntil: `${prefix}former-trusted-until`,
} as const;

const tenMinutes = 600_000;
/** Interval for checking whether a rotation step is due, and for retrying a failed write. */
const lookMs = 5_000;

export interface ClusterAuthority extends Authority, Disposable {
  keys(): { readonly ring: KeyRing; readonly links: string };
}

/** Resolves once a CA exists and its trust bundle is published. */
export async function openClusterAuthority(options: ClusterAuthorityOptions): Promise<ClusterAuthority> {
  const authority = new RingKeeper(options);
  try {
    await authority.open();
    return authority;
  } catch (error) {
    authority[Symbol.dispose]();
    throw error;
  }
}

class RingKeeper implements ClusterAuthority {
  readonly path: string;
  private readonly options: ClusterAuthorityOptions;
  private readonly secret: OwnObject;
  private readonly announced: OwnObject;
  private readonly listeners = new Set<() => void>();
  private ring: KeyRing | null = null;
  /** The link certificates of the issuing CA (links.ts). */
  private links = '';
  private turning = false;
  private again = false;
  private ended = false;
  private complained = '';
  private cancelLook: () => void = () => undefined;
  private readonly stopLeading: () => void;

  constructor(options: ClusterAuthorityOptions) {
    const { namespace, release, leadership } = options;
    this.options = options;
    const name = options.name ?? `${release}-ca`;
    this.path = `Secret ${namespace}/${name}`;
    this.secret = new OwnObject({ ...options, kind: 'Secret', name, backup: true });
    this.announced = new OwnObject({ ...options, kind: 'ConfigMap', name });
    this.secret.onChange(() => this.read());
    for (const object of [this.secret, this.announced]) object.onChange(() => void this.turn());
    this.stopLeading = leadership.onChange(() => void this.turn());
  }

  get certificate(): string {
    return this.ring === null ? '' : bundleOf(this.ring);
  }

  async open(): Promise<void> {
    const { signal } = this.options;
    await Promise.all([this.secret.open(signal), this.announced.open(signal)]);
    void this.turn();
    await this.secret.until(() => this.ring !== null, signal);
    await this.announced.until(() => this.announced.current != null, signal);
  }

  keys(): ReturnType<ClusterAuthority['keys']> {
    const { ring, links } = this;
    if (ring === null) throw new Error(`${this.path} has not been read yet`);
    return { ring, links };
  }

  issue(names: readonly string[]): KeyedCertificate {
    const { ring, links } = this.keys();
    const { namespace, release } = this.options;
    const service = `${release}-operator`;
    const own = [operatorName, service, `${service}.${namespace}`, `${service}.${namespace}.svc`];
    const all = [...new Set([...own, ...names])];
    const { certificate, key } = issueServer(ring.issuing, authorityName, all, validity(serverLifeMs, this.now));
    return { certificate: certificate + links, key };
  }

  derive(purpose: string, ca?: 'next'): string {
    const { issuing, next } = this.keys().ring;
    return derivedFrom(ca === 'next' ? (next ?? issuing) : issuing, purpose);
  }

  onChange(listener: () => void): () => void {
    this.listeners.add(listener);
    return () => void this.listeners.delete(listener);
  }

  [Symbol.dispose](): void {
    this.ended = true;
    this.cancelLook();
    this.stopLeading();
    this.secret[Symbol.dispose]();
    this.announced[Symbol.dispose]();
  }

  /** Loads the Secret. While it is unusable, its previous content stays in effect. */
  private read(): void {
    const ring = readRing(this.secret);
    if (ring === null) return;
    const before = this.ring;
    this.ring = ring;
    const links = this.secret.text('links.crt');
    this.links = linksBelongTo(links, ring.issuing) ? links : '';
    const changed = before?.issuing.certificate !== ring.issuing.certificate || bundleOf(before) !== bundleOf(ring);
    if (changed) for (const listener of this.listeners) listener();
  }

  /** Only one run at a time. Changes made during a run are handled afterwards. */
  private async turn(): Promise<void> {
    this.again = true;
    if (this.turning || this.ended) return;
    this.turning = true;
    try {
      while (this.again && !this.ended) {
        this.again = false;
        await this.step();
      }
      this.complained = '';
    } catch (error) {
      this.complain(error);
    } finally {
      this.turning = false;
      this.cancelLook();
      if (!this.ended) this.cancelLook = this.options.clock.timer(lookMs, () => void this.turn());
    }
  }

  private async step(): Promise<void> {
    const { secret, announced } = this;
    const { leadership, log } = this.options;
    if (secret.current === undefined || announced.current === undefined) return;
    // Any replica may create missing objects, because there is no leader at the first start.
    const known = readRing(secret);
    if (known === null || leadership.mayWrite()) {
      if (known === null && secret.current !== null) {
        log.error({}, `${this.path} contains no readable certificate authority; creating a new one`);
      }
      const due = turned(known, this.facts());
      const links = this.ring === null ? '' : linksAfter(this.ring.issuing, due.issuing, this.links);
      if (due !== known && (await secret.write(contentOf(due, links)))) log.info({}, `${this.path}: ${stateOf(due)}`);
    }
    const bundle = this.certificate;
    if (bundle === '' || announced.text('ca.crt') === bundle) return;
    if (announced.current !== null && !leadership.mayWrite()) return;
    await announced.write({ annotations: {}, data: { 'ca.crt': bundle } });
  }

  /** The API server's time, as for tokens. A replica whose clock is years off must not expire the CA. */
  private get now(): number {
    return this.options.client.serverClock.now();
  }

  private facts(): Parameters<typeof turned>[1] {
    const { now } = this;
    return {
      now,
      announced: this.announced.text('ca.crt'),
      asked: this.secret.annotation(marks.rotate) !== '',
      remembered: this.ring?.issuing ?? null,
      overlapMs: this.options.overlapMs ?? tenMinutes,
      retainMs: this.options.retainMs,
      create: () => createAuthority(this.options.commonName ?? authorityName, validity(authorityLifeMs, now)),
    };
  }

  private complain(error: unknown): void {
    const text = messageOf(error);
    if (text !== this.complained) this.options.log.error({ err: error }, `${this.path} cannot be written`);
    this.complained = text;
  }
}

function contentOf({ issuing, next, nextFrom, former, formerUntil }: KeyRing, links: string): OwnContent {
  const date = (ms: number): string => new Date(ms).toISOString();
  return {
    annotations: {
      ...(nextFrom === null ? {} : { [marks.nextFrom]: date(nextFrom) }),
      ...(former === '' ? {} : { [marks.formerUntil]: date(formerUntil) }),
    },
    data: {
      'ca.crt': issuing.certificate,
      'ca.key': issuing.key,
      ...(next === null ? {} : { 'next.crt': next.certificate, 'next.key': next.key }),
      ...(former === '' ? {} : { 'former.crt': former }),
      ...(links === '' ? {} : { 'links.crt': links }),
    },
  };
}

/** Null if the Secret has no usable issuing CA. An unreadable next or former CA counts as absent. */
function readRing(secret: OwnObject): KeyRing | null {
  const pair = (name: string): KeyedCertificate | null => {
    const [certificate, key] = [secret.text(`${name}.crt`), secret.text(`${name}.key`)];
    return belongTogether(certificate, key) ? { certificate, key } : null;
  };
  const issuing = pair('ca');
  if (issuing === null) return null;
  const next = pair('next');
  const former = secret.text('former.crt');
  const nextFrom = Date.parse(secret.annotation(marks.nextFrom));
  const formerUntil = Date.parse(secret.annotation(marks.formerUntil));
  return {
    issuing,
    next,
    nextFrom: next === null || Number.isNaN(nextFrom) ? null : nextFrom,
    former: isCertificate(former) ? former : '',
    formerUntil: Number.isNaN(formerUntil) ? 0 : formerUntil,
  };
}

function belongTogether(certificate: string, key: string): boolean {
  try {
    return new X509Certificate(certificate).checkPrivateKey(createPrivateKey(key));
  } catch {
    return false; // no PEM: the caller makes another
  }
}

function isCertificate(text: string): boolean {
  try {
    return new X509Certificate(text).ca;
  } catch {
    return false; // nobody can trust what is none
  }
}

function stateOf({ next, nextFrom, former }: KeyRing): string {
  if (next !== null && nextFrom === null) return 'announcing a new CA to proxies';
  if (next !== null) return 'proxies know the new CA, which will issue certificates soon';
  return former === '' ? 'proxies trust only the current CA' : 'the new CA now issues certificates';
}
