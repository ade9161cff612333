// The patient clients of the live routes. None of them retries, and every response is checked.

import { setTimeout as sleep } from 'node:timers/promises';
import { smallRequests } from '../chaos/http1-clients.ts';
import { answerOf, bidiCalls, Http2Link, smallStreams, unaryCalls } from '../chaos/http2-clients.ts';
import { MixedLoad } from '../chaos/mixed-load.ts';
import { Leavers } from '../chaos/mixed-origin.ts';
import { expectedBody } from '../chaos/origin.ts';
import { patternAt } from '../chaos/pattern.ts';
import { eventStreams, webSockets } from '../chaos/stream-clients.ts';
import { Pace } from '../chaos/tally.ts';
import { type Activities, demandEqual } from './activities.ts';
import { balance, type Proxies, type ProxyClient } from './proxy-client.ts';
import { hosts } from './shop.ts';

/** The requests of a proxy's steady clients together. */
const steadyPerSecond = 20;
/** A burst consists of groups. In each, a browser loads files over HTTP/2, while other clients each open a connection. */
const group = { files: 100, connections: 10 };
/** The memory limit of the proxies is sized for this many groups. */
const maxGroups = 10;
/** Half of the time from which EasegressRouteSlow counts a request, because the other activities need CPU too. */
const burstMs = 1250;
const upload = { pieces: 32, pieceBytes: 16_384, pauseMs: 250 };

export function runClients(activities: Activities, proxies: Proxies, burstGroups: number): Promise<void>[] {
  return [
    ...proxies.map((proxy) => runSteadyClients(activities, proxy)),
    activities.repeat('bursts', 23, (round) => sendBurst(activities, balance(proxies, round), burstGroups)),
    ...[`https://${hosts.site}`, `http://${hosts.api}`].map((site) =>
      activities.repeat(`slow uploads to ${site}`, 9, async (round) => {
        const { text } = await balance(proxies, round).ask(`${site}/sum`, { body: slowBody() });
        demandEqual('uploaded bytes', text, String(upload.pieces * upload.pieceBytes));
      }),
    ),
    activities.repeat('requests with external authorization', 0.5, async (round) => {
      const { text } = await balance(proxies, round).ask(`http://${hosts.api}/k/${round}`);
      demandEqual('the body', text, expectedBody(round));
    }),
    activities.repeat('workflows', 0.5, async (round) => {
      const { text } = await balance(proxies, round).ask(`http://${hosts.workflow}/orders/${round}`);
      demandEqual('the merged body', text, `{"order":"${round}","paid":"${round}"}`);
    }),
  ];
}

async function runSteadyClients(activities: Activities, proxy: ProxyClient): Promise<void> {
  const load = loadOn(proxy, activities.signal);
  const link = new Http2Link(load, true);
  await Promise.all([
    smallRequests(load, activities.tally('HTTP/1.1 requests', 100), true, false),
    smallRequests(load, activities.tally('requests on new TLS connections', 100), false, true),
    smallStreams(load, activities.tally('HTTP/2 requests', 100), link, ''),
    unaryCalls(load, activities.tally('gRPC calls', 100), link),
    bidiCalls(load, activities.tally('gRPC streams', 10), link),
    eventStreams(load, activities.tally('server-sent events', 300), true, 100),
    webSockets(load, activities.tally('messages on short WebSockets', 100), false, 20),
    webSockets(load, activities.tally('messages on month-long WebSockets', 100), true, Number.POSITIVE_INFINITY),
  ]);
  link.close();
}

function loadOn({ plain, secure, ca }: ProxyClient, signal: AbortSignal): MixedLoad {
  return new MixedLoad({ plain, secure, ca, pace: new Pace(steadyPerSecond, signal), leavers: new Leavers() });
}

/**
 * Returns how many groups the slower proxy serves in `burstMs` on this machine. The groups are sent one after the other,
 * so that the measurement itself makes no request slow.
 */
export async function measureBurstGroups(proxies: Proxies): Promise<number> {
  const msPerGroup = async (proxy: ProxyClient): Promise<number> => {
    const began = performance.now();
    for (let sent = 0; sent < maxGroups; sent++) await sendGroup(proxy, (request) => request());
    return (performance.now() - began) / maxGroups;
  };
  let groups = maxGroups;
  for (const proxy of proxies) {
    // The first pass lets V8 compile the code.
    await msPerGroup(proxy);
    groups = Math.min(groups, Math.floor(burstMs / (await msPerGroup(proxy))));
  }
  return Math.max(1, groups);
}

async function sendBurst(activities: Activities, proxy: ProxyClient, groups: number): Promise<void> {
  const size = groups * (group.files + group.connections);
  const tally = activities.tally(`requests in bursts of ${size}`, size);
  const began = performance.now();
  const send = (): Promise<void> => sendGroup(proxy, (request) => activities.attempt(tally, request));
  await Promise.all(Array.from({ length: groups }, send));
  activities.note(`the burst at ${proxy.name} took ${Math.round(performance.now() - began)} ms`);
}

/** `attempt` runs one request, which throws if its response is wrong. */
async function sendGroup(proxy: ProxyClient, attempt: (request: () => Promise<void>) => Promise<void>): Promise<void> {
  const sendAll = (count: number, get: (path: string) => Promise<string>): Promise<unknown> => {
    const check = async (n: number) =>
      demandEqual(`the response of ${proxy.name}`, await get(`/k/${n}`), expectedBody(n));
    return Promise.all(Array.from({ length: count }, (_, n) => attempt(() => check(n))));
  };
  const link = new Http2Link(loadOn(proxy, new AbortController().signal), true);
  const browse = async (path: string) => String((await answerOf(link.open(path, {}, true))).body);
  const connect = async (path: string) =>
    (await proxy.ask(`http://${hosts.site}${path}`, { hasOwnConnection: true })).text;
  await Promise.all([sendAll(group.files, browse), sendAll(group.connections, connect)]);
  link.close();
}

async function* slowBody(): AsyncGenerator<Buffer> {
  for (let piece = 0; piece < upload.pieces; piece++) {
    yield patternAt(piece * upload.pieceBytes, upload.pieceBytes);
    await sleep(upload.pauseMs);
  }
}
