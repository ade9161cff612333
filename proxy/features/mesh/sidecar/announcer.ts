// Outside Kubernetes, a sidecar tells the operator where its instance is and whether the application is alive. It reports
// after each probe; the operator decides when an instance is out of service (operator/features/mesh/instances/instances.ts).

import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { get } from 'node:http';
import { connect, isIP } from 'node:net';
import { resolveName } from '#proxy/common/process/dns/lookup.ts';
import type { InstanceReport } from '#proxy/common/contract/sidecar.ts';
import type { Log } from '#proxy/common/process/log.ts';
import { timeoutSignal, sleep } from '#proxy/common/process/timers.ts';
import type { SidecarSettings } from './settings.ts';

export interface AnnouncerDeps {
  /** Port of the incoming listener; null while it cannot serve. */
  readonly port: () => number | null;
  /** Returns false if no operator is connected. */
  readonly send: (report: InstanceReport) => boolean;
  /** The application has taken itself out of service. */
  readonly isWithdrawn: () => boolean;
  readonly log: Log;
}

/** An application that has just started should not wait for a whole heartbeat. */
const failingIntervalMs = 500;

export class Announcer implements Disposable {
  private readonly settings: SidecarSettings;
  private readonly deps: AnnouncerDeps;
  private readonly stopped = new AbortController();
  private state: InstanceReport['state'] | null = null;
  private isAnnounced = false;
  private ip: string | null = null;

  constructor(settings: SidecarSettings, deps: AnnouncerDeps) {
    this.settings = settings;
    this.deps = deps;
    void this.run();
  }

  /** Reports the last result, unless it has already been sent to an operator. */
  announce(): void {
    const { state, ip } = this;
    const port = this.deps.port();
    if (this.isAnnounced || state === null || ip === null || port === null) return;
    const { labels, heartbeat: intervalMs } = this.settings;
    this.isAnnounced = this.deps.send({
      ip,
      port,
      labels,
      state: this.deps.isWithdrawn() ? 'leaving' : state,
      intervalMs,
    });
  }

  /** Reports at once, without waiting for the next probe. */
  changed(): void {
    this.isAnnounced = false;
    this.announce();
  }

  /** Reports that callers should use other instances. */
  leave(): void {
    this.stopped.abort();
    this.state = 'leaving';
    this.changed();
  }

  [Symbol.dispose](): void {
    this.stopped.abort();
  }

  private async run(): Promise<void> {
    const { signal } = this.stopped;
    const { heartbeat } = this.settings;
    while (!signal.aborted) {
      const begun = performance.now();
      this.ip ??= await ownAddress(this.settings);
      const fault = await probe(this.settings, AbortSignal.any([signal, timeoutSignal(Math.max(heartbeat, 1000))]));
      if (signal.aborted) return;
      this.take(fault);
      const wait = fault === null ? heartbeat : Math.min(heartbeat, failingIntervalMs);
      // It only rejects when the loop is over.
      await sleep(Math.max(0, begun + wait - performance.now()), { signal }).catch(() => {});
    }
  }

  private take(fault: string | null): void {
    const state = fault === null ? 'alive' : 'failing';
    const { port } = this.settings;
    if (state !== this.state && fault === null) this.deps.log.info({ port }, 'the application is alive');
    else if (state !== this.state) this.deps.log.warn({ port, reason: fault }, 'the application fails its alive probe');
    this.state = state;
    this.changed();
  }
}

/** Returns why the application is not alive, or null. */
function probe(
  { applicationHost: host, port, aliveProbe: path }: SidecarSettings,
  signal: AbortSignal,
): Promise<string | null> {
  return new Promise((resolve) => {
    const failed = (error: Error): void => resolve(signal.aborted ? 'no answer in time' : error.message);
    if (path === '') {
      const socket = connect({ host, port, signal }, () => {
        socket.destroy();
        resolve(null);
      });
      socket.on('error', failed);
      return;
    }
    get({ host, port, path, signal, agent: false }, (response) => {
      // The signal aborts a body that never ends.
      response.on('error', failed).resume();
      resolve(response.statusCode === 200 ? null : `${path} answers ${String(response.statusCode)}`);
    }).on('error', failed);
  });
}

/** Null while there is no route to the operator, which the push stream reports. */
async function ownAddress({ advertise, incoming, operator }: SidecarSettings): Promise<string | null> {
  if (advertise !== undefined) return advertise;
  if (isIP(incoming.host) !== 0 && incoming.host !== '0.0.0.0' && incoming.host !== '::') return incoming.host;
  const [, host = '', port] = /^\[?(.*?)\]?:(\d+)$/.exec(operator[0] ?? '') ?? [];
  try {
    const { addresses } = await resolveName(host);
    const { address, family } = addresses.find((each) => each.family === 4) ?? addresses[0] ?? {};
    // Connecting a UDP socket selects a route and sends nothing.
    await using socket = createSocket(family === 6 ? 'udp6' : 'udp4');
    socket.connect(Number(port), address);
    await once(socket, 'connect');
    return socket.address().address;
  } catch {
    return null;
  }
}
