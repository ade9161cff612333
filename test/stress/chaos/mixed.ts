// The run of `npm run chaos -- --minutes 5` and of `npm run soak`: the mixed load over a real operator and proxy, while
// routes, pipelines, back ends and certificates are swapped.
//
//   |── warm ──|─────────────────────────────────────────|── rest ──|
//        one fifth: memory                        end: memory    what is open, as before the load

import { request } from 'node:http';
import { setTimeout as sleep } from 'node:timers/promises';
import type { KeyedCertificate } from '#proxy/common/primitives/crypto/certificate.ts';
import { Fleet, type Member } from '#test/support/gateway/fleet.ts';
import { testAuthority, type TestAuthority } from '#test/support/fixtures/tls.ts';
import { reservePort } from '#test/support/ports.ts';
import { startDeafPort } from '#test/support/servers/deaf-port.ts';
import { startMuteServer } from '#test/support/servers/mute-server.ts';
import { until } from '#test/support/until.ts';
import { readText } from './http1-clients.ts';
import { MixedLoad } from './mixed-load.ts';
import { host, markerOf, writeMixed, type MixedWorld } from './mixed-manifests.ts';
import { Leavers, MixedOrigin } from './mixed-origin.ts';
import { probe, type Probe } from './probe.ts';
import { namesServed } from './served-certificate.ts';
import { Pace } from './tally.ts';
import { formatStats, minuteLine, problemsOf, type MixedOutcome } from './verdict.ts';

export interface MixedRun {
  readonly dir: string;
  readonly minutes: number;
  /** Requests of all clients together. */
  readonly perSecond: number;
  readonly threads: number;
}

const swapPauseMs = 400;
const rotationEvery = 10;

export async function runMixed({ dir, minutes, perSecond, threads }: MixedRun): Promise<number> {
  const leavers = new Leavers();
  await using one = await MixedOrigin.start(leavers);
  await using two = await MixedOrigin.start(leavers);
  await using deaf = await startDeafPort();
  using mute = await startMuteServer();
  await using fleet = new Fleet({ dir, threads, core: null, nodeFlags: ['--expose-gc'] });
  const authority = testAuthority('chaos');
  const world: MixedWorld = {
    folder: fleet.manifests,
    plain: await reservePort(),
    secure: await reservePort(),
    origins: [one, two],
    silent: { deaf: deaf.port, mute: mute.port },
  };
  const swaps = new Swaps(world, authority);
  const operator = await fleet.startOperator();
  const proxy = await fleet.startProxy(1);
  await swaps.served();

  const end = new AbortController();
  const load = new MixedLoad({
    plain: world.plain,
    secure: world.secure,
    ca: authority.ca,
    pace: new Pace(perSecond, end.signal),
    leavers,
  });
  const before = await settled(proxy, [one, two]);
  const running = load.run();
  const swapping = swaps.run(end.signal);
  let early: Probe | null = null;
  const began = performance.now();
  for (let minute = 1; minute <= minutes; minute++) {
    await sleep(began + minute * 60_000 - performance.now());
    const now = await probe(proxy);
    if (minute >= minutes / 5) early ??= now;
    console.log(minuteLine(minute, load, now, swaps));
  }
  end.abort();
  await swapping;
  await running;
  const late = await probe(proxy);
  const rest = await settled(proxy, [one, two], before);
  const held = one.open + two.open;
  const code = await fleet.stop(proxy);
  await fleet.stop(operator);
  const outcome: MixedOutcome = { minutes, perSecond, load, swaps, before, early, late, rest, held, code };
  const problems = problemsOf(outcome);
  console.log(formatStats(outcome, problems));
  return problems.length === 0 ? 0 : 1;
}

/** Waits until the idle proxy has as much open as `before`, or until a timeout, and returns the counts. */
async function settled(proxy: Member, origins: readonly MixedOrigin[], before?: Probe): Promise<Probe> {
  let now = await probe(proxy);
  for (let tries = 0; tries < 240; tries++) {
    for (const origin of origins) origin.closeConnections();
    await sleep(500);
    now = await probe(proxy);
    if (before !== undefined && sameResources(now, before)) break;
    if (before === undefined && tries === 4) break;
  }
  return now;
}

function sameResources(a: Probe, b: Probe): boolean {
  return Object.entries(a.resources).every(([kind, count]) => count <= (b.resources[kind] ?? 0));
}

/** Changes the configuration, and checks that each change is served. */
export class Swaps {
  done = 0;
  rotations = 0;
  readonly faults: string[] = [];
  private readonly world: MixedWorld;
  private readonly authority: TestAuthority;
  private certificate: KeyedCertificate;

  constructor(world: MixedWorld, authority: TestAuthority) {
    this.world = world;
    this.authority = authority;
    this.certificate = authority.server(host);
    writeMixed(world, { swap: 0, certificate: this.certificate });
  }

  async run(signal: AbortSignal): Promise<void> {
    while (!signal.aborted) {
      this.done++;
      if (this.done % rotationEvery === 0) {
        this.rotations++;
        this.certificate = this.authority.server(host, `rotation-${this.rotations}.test`);
      }
      writeMixed(this.world, { swap: this.done, certificate: this.certificate });
      await this.served().catch((error: unknown) => this.faults.push(String(error)));
      await sleep(swapPauseMs, undefined, { signal }).catch(() => {});
    }
  }

  /** Waits until clients get the last change. */
  async served(): Promise<void> {
    const marker = markerOf(this.done);
    await until(`swap ${this.done} is served`, async () => {
      const { status, text } = await get(this.world.plain, '/marker');
      return marker === null ? status === 404 : text === marker;
    });
    const newest = `rotation-${this.rotations}.test`;
    if (this.rotations === 0 || this.done % rotationEvery !== 0) return;
    const target = { host: '127.0.0.1', port: this.world.secure, servername: host, ca: this.authority.ca };
    await until(`rotation ${this.rotations} is served`, async () => (await namesServed(target)).includes(newest));
  }
}

/** Status 0 means that there was no response. */
function get(port: number, target: string): Promise<{ status: number; text: string }> {
  return new Promise((resolve) => {
    const sending = request({ host: '127.0.0.1', port, path: target, headers: { host }, agent: false }, (response) => {
      void readText(response).then(
        (text) => resolve({ status: response.statusCode ?? 0, text }),
        () => resolve({ status: 0, text: '' }),
      );
    });
    sending.on('error', () => resolve({ status: 0, text: '' }));
    sending.end();
  });
}
