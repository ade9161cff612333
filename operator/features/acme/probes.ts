// Notices when the name of a host that waits after a failed challenge begins to reach our proxies, as after a DNS switch.
// The proxies answer a probe like a challenge, and the leader asks for that answer as the CA would. The operator's DNS
// may differ from the CA's, so a probe only ever shortens a wait, and schedule.ts limits how often.

import { once } from 'node:events';
import { connect } from 'node:tls';
import { acmePrefix, acmeProtocol } from '#proxy/common/contract/units/challenge-unit.ts';
import { sha256 } from '#proxy/common/primitives/crypto/digest.ts';
import type { Clock } from '#proxy/common/process/clock.ts';
import { type Outbound, readAtMost, responseTo } from '#proxy/common/process/outbound.ts';
import type { Challenge } from './storage/storage.ts';

export interface Probe extends Challenge {
  readonly host: string;
}

interface ProberDeps {
  readonly clock: Clock;
  /** Whether the host gives the answer to the probe. A rejection counts as false. */
  readonly ask: (probe: Probe, signal: AbortSignal) => Promise<boolean>;
  readonly onReached: () => void;
}

export const probeIntervalMs = 15_000;
/** With more waiting hosts than this rate can serve in one interval, the hosts take turns. */
export const maxProbesPerSecond = 20;
const probeTimeoutMs = 5000;
const maxAnswerBytes = 1024;

export class Prober {
  private readonly deps: ProberDeps;
  /** By certificate ID, in the order in which the probes are due. */
  private readonly queue = new Map<string, { readonly probe: Probe; dueAt: number; hasReached: boolean }>();
  private cancelTimer: (() => void) | null = null;

  constructor(deps: ProberDeps) {
    this.deps = deps;
  }

  /** Replaces the probes to send, by certificate ID. An empty map stops the prober. */
  watch(probes: ReadonlyMap<string, Probe>): void {
    const dueAt = this.deps.clock.now() + probeIntervalMs;
    for (const [id, { probe }] of this.queue) if (probes.get(id)?.token !== probe.token) this.queue.delete(id);
    for (const [id, probe] of probes) if (!this.queue.has(id)) this.queue.set(id, { probe, dueAt, hasReached: false });
    if (this.queue.size > 0) this.cancelTimer ??= this.deps.clock.timer(1000, () => this.sendDue());
    else {
      this.cancelTimer?.();
      this.cancelTimer = null;
    }
  }

  hasReached(id: string): boolean {
    return this.queue.get(id)?.hasReached === true;
  }

  private sendDue(): void {
    const { clock, ask, onReached } = this.deps;
    this.cancelTimer = clock.timer(1000, () => this.sendDue());
    for (const [id, entry] of [...this.queue].slice(0, maxProbesPerSecond)) {
      if (entry.dueAt > clock.now()) return;
      entry.dueAt = clock.now() + probeIntervalMs;
      this.queue.delete(id);
      this.queue.set(id, entry);
      void ask(entry.probe, AbortSignal.timeout(probeTimeoutMs))
        .catch(() => false)
        .then((hasReached) => {
          entry.hasReached = hasReached;
          if (hasReached) onReached();
        });
    }
  }
}

/** Sends a probe to the port that a CA would use, unless `host` has a port. Redirects are not followed. */
export function sendProbe(outbound: Outbound, probe: Probe, signal: AbortSignal): Promise<boolean> {
  return (probe.type === 'http-01' ? askByHttp : askByTls)(outbound, probe, signal);
}

async function askByHttp(outbound: Outbound, probe: Probe, signal: AbortSignal): Promise<boolean> {
  const url = new URL(acmePrefix + probe.token, `http://${probe.host}`);
  const response = await responseTo(
    outbound.open(url, { agent: false, headers: { 'User-Agent': 'easegress' }, signal }),
  );
  return (await readAtMost(response, maxAnswerBytes))?.toString() === probe.keyAuthorization;
}

async function askByTls(outbound: Outbound, probe: Probe, signal: AbortSignal): Promise<boolean> {
  const url = new URL(`https://${probe.host}`);
  outbound.checkHost(url.hostname);
  const tunnel = await outbound.tunnelTo(url)?.(signal);
  const socket = connect({
    ...(tunnel ? { socket: tunnel } : { host: url.hostname, port: Number(url.port || 443), lookup: outbound.lookup }),
    servername: url.hostname,
    ALPNProtocols: [acmeProtocol],
    // The answer is a self-signed certificate that contains a digest of the key authorization (RFC 8737 3).
    rejectUnauthorized: false,
  });
  try {
    await once(socket, 'secureConnect', { signal });
    return socket.getPeerX509Certificate()?.raw.includes(sha256(probe.keyAuthorization)) === true;
  } finally {
    socket.destroy();
  }
}
