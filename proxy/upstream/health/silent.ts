// Tracks endpoints that do not answer connection attempts, for example because their node has died. Kubernetes takes 40 s
// or more to notice, and until then every request sent there would wait for its timeout. Such endpoints are avoided if
// there is an alternative. A refused connection does not count, because trying again costs nothing.
//
//   in use ── no connection ─▶ avoided ── a TCP probe is answered ─▶ one request at a time ── response ─▶ in use
//
// Only requests cause probes, so an endpoint that is no longer used gets none.
//
// The kernel also accepts connections for a frozen process. An HTTP/2 connection is only ready once the server has sent its
// SETTINGS, so the probe of an HTTP/2 server also waits for a reaction of the server's process.

import type { Socket } from 'node:net';
import { codeOf } from '#proxy/common/primitives/errors.ts';
import { splitHostPort } from '#proxy/common/primitives/net/address.ts';
import { connect, type ConnectDeps, connectTimeoutMs } from '../connections/connect.ts';
import type { ProxyError } from '#proxy/protocols/exchange/error.ts';
import type { Deadline, DeadlineQueue } from '../resilience/deadlines.ts';

/** No working server takes this long to connect, even if one packet is lost. */
export const deadConnectMs = 2000;
/** verify() starts no probe while this many are running. */
const maxProbes = 256;
const avoidMs = 5000;
/** An entry that has not changed for this long is dropped, because its endpoint is gone or no longer used. */
const forgetMs = 600_000;

interface ProbeDeps extends ConnectDeps {
  /** Has the duration `deadConnectMs`. */
  readonly shortDeadlines: DeadlineQueue;
}

/** How an endpoint is reached, which decides how it is probed. */
interface ProbedTarget {
  /** A probe cannot reach an endpoint behind the company's HTTP proxy, so a request tries such an endpoint instead. */
  readonly isProxied: boolean;
  /** A tenant chose the address, so the address must not be inside the cluster. */
  readonly outside: boolean;
  /** Whether the server can get HTTP/1.1 upgrade requests. False for a server that is only called with HTTP/2. */
  readonly upgrades: boolean;
}

interface Silence {
  readonly target: ProbedTarget;
  /** The endpoint gets neither requests nor probes before this time. */
  until: number;
  needsProbe: boolean;
  /** Only a short attempt has gone unanswered, so the endpoint may just be far away. */
  readonly mayBeSlow: boolean;
}

const tcpTarget: ProbedTarget = { isProxied: false, outside: false, upgrades: true };

/** Whether a connection attempt got no answer from the endpoint's machine. In a local network, ARP gives up after 3 s. */
export function isUnanswered({ code, cause }: ProxyError): boolean {
  return code === 'ConnectTimeout' || (code === 'ConnectFailed' && codeOf(cause) === 'EHOSTUNREACH');
}

/** Shared by all upstreams and TCP routes of a thread, because one Pod can back many of them. */
export class SilentEndpoints {
  private readonly deps: ProbeDeps | null;
  /** By `host:port`. */
  private readonly silences = new Map<string, Silence>();
  /** The functions that cancel running probes, by `host:port`. */
  private readonly probes = new Map<string, () => void>();
  private forgetAt = 0;

  /** Without `deps` there are no probes, and an endpoint is used again after `avoidMs`. */
  constructor(deps: ProbeDeps | null) {
    this.deps = deps;
  }

  get some(): boolean {
    return this.silences.size > 0 || this.probes.size > 0;
  }

  /** Whether to avoid the endpoint. Starts a probe if one is due. */
  isAvoided(endpoint: string, now: number): boolean {
    this.forgetOld(now);
    const silence = this.silences.get(endpoint);
    if (silence === undefined) return false;
    if (silence.until > now) return true;
    if (!silence.needsProbe || this.deps === null) return false;
    if (!this.probes.has(endpoint)) this.probeForReturn(endpoint, silence, this.deps);
    return true;
  }

  /** `wasShort` says that the connection attempt was given up too early to prove that the endpoint is down. */
  avoid(endpoint: string, now: number, { isProxied, outside, upgrades } = tcpTarget, wasShort = false): void {
    this.forgetOld(now);
    const mayBeSlow = wasShort && this.silences.get(endpoint)?.mayBeSlow !== false;
    this.silences.set(endpoint, {
      target: { isProxied, outside, upgrades },
      until: now + avoidMs,
      needsProbe: !isProxied,
      mayBeSlow,
    });
  }

  /**
   * Finds out with a probe whether a suspected endpoint is down, and if so avoids it and calls `onDown`. Requests cannot
   * prove that if their clients give up early.
   */
  verify(endpoint: string, target: ProbedTarget, onDown: () => void): void {
    const { deps, probes } = this;
    if (deps === null || probes.has(endpoint) || probes.size >= maxProbes) return;
    if (this.silences.get(endpoint)?.mayBeSlow === false) return;
    if (target.isProxied || !deps.policy.allows(splitHostPort(endpoint).host, target.outside)) return;
    this.probe(endpoint, target, { ...deps, deadlines: deps.shortDeadlines }, (isSilent) => {
      if (!isSilent) return;
      this.avoid(endpoint, deps.deadlines.now(), target);
      onDown();
    });
  }

  /** Like isAvoided(), but only with enough evidence to give up a pool's last endpoint. */
  isDown(endpoint: string, now: number): boolean {
    return this.silences.get(endpoint)?.mayBeSlow === false && this.isAvoided(endpoint, now);
  }

  /** Records a connection attempt of a request. Other requests avoid the endpoint until its result is due. */
  asked(endpoint: string, now: number): void {
    const silence = this.silences.get(endpoint);
    if (silence?.needsProbe === false) silence.until = now + connectTimeoutMs;
  }

  answered(endpoint: string): void {
    this.silences.delete(endpoint);
    this.probes.get(endpoint)?.();
    this.probes.delete(endpoint);
  }

  dispose(): void {
    for (const cancel of this.probes.values()) cancel();
    this.deps?.shortDeadlines.dispose();
  }

  private probeForReturn(endpoint: string, silence: Silence, deps: ConnectDeps): void {
    this.probe(endpoint, silence.target, deps, (isSilent) => {
      if (isSilent) return this.avoid(endpoint, deps.deadlines.now(), silence.target);
      silence.needsProbe = false;
      silence.until = deps.deadlines.now();
    });
  }

  private probe(endpoint: string, target: ProbedTarget, deps: ConnectDeps, report: (isSilent: boolean) => void): void {
    const { host: address, port } = splitHostPort(endpoint);
    const finish = (isSilent: boolean): void => {
      this.probes.delete(endpoint);
      report(isSilent);
    };
    const cancel = connect({ address, port, tls: null, protocol: 'http1' }, null, deps, {
      connected: (socket) => {
        if (!target.upgrades) return void this.probes.set(endpoint, awaitProcess(socket, deps.deadlines, finish));
        socket.destroy();
        finish(false);
      },
      failed: (error) => finish(isUnanswered(error)),
    });
    this.probes.set(endpoint, cancel);
  }

  private forgetOld(now: number): void {
    if (now < this.forgetAt) return;
    this.forgetAt = now + avoidMs;
    for (const [endpoint, { until }] of this.silences) if (until < now - forgetMs) this.silences.delete(endpoint);
  }
}

/**
 * Finds out whether the process behind an accepted connection is running, by half-closing the connection. A running HTTP/2
 * server, with or without TLS, then sends its SETTINGS or closes the connection, and a frozen server does neither. The
 * returned function cancels the wait.
 */
function awaitProcess(socket: Socket, deadlines: DeadlineQueue, report: (isSilent: boolean) => void): () => void {
  const cancel = (): void => {
    deadlines.remove(deadline);
    socket.destroy();
  };
  const finish = (isSilent: boolean): void => {
    cancel();
    report(isSilent);
  };
  const deadline: Deadline = { due: 0, previous: null, next: null, expire: () => finish(true) };
  deadlines.add(deadline);
  for (const event of ['data', 'end', 'error']) socket.on(event, () => finish(false));
  socket.end();
  return cancel;
}
