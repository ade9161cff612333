// Starts operator and proxy for the tests, in this thread. Of the operator's controllers only that of functions runs, so
// nothing asks a registry or orders a certificate.

import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import { setTimeout as sleep } from 'node:timers/promises';
import { unitOf, type Units } from '#operator/admin/traffic/names.ts';
import { type Control, startControl } from '#operator/control/control.ts';
import { locationOf } from '#operator/control/sources/field-lines.ts';
import type { ObjectEvent, ObjectSource } from '#operator/control/sources/object-event.ts';
import { withCompiledPolicies } from '#operator/control/sources/rego/compiled-policies.ts';
import { ingressOfFiles } from '#operator/dialects/ingress/compile/options.ts';
import { functions } from '#operator/features/functions/extension.ts';
import { soleLeadership } from '#operator/kubernetes/election/leadership.ts';
import { keyOf } from '#operator/resources/object.ts';
import { RunningExtensions } from '#operator/startup/combine.ts';
import { extensions } from '#operator/startup/extensions.ts';
import { compilerOptionsOf } from '#operator/startup/settings/compiler.ts';
import type { OperatorSettings } from '#operator/startup/settings/settings.ts';
import type { LiveChange, Rejection } from '#proxy/common/contract/messages.ts';
import { verdictChannel, type VerdictNotice } from '#proxy/common/contract/reports/firewall.ts';
import { runnerService } from '#proxy/common/contract/units/function-unit.ts';
import type { AnyUnit, Unit } from '#proxy/common/contract/units/units.ts';
import { mappingsIn } from '#proxy/common/primitives/mapping.ts';
import { type Address, serverOf, splitHostPort } from '#proxy/common/primitives/net/address.ts';
import type { Log } from '#proxy/common/process/log.ts';
import { startProxy } from '#proxy/main.ts';
import { BackgroundFetch } from '#proxy/pipeline/background.ts';
import type { Runtime } from '#proxy/runtime/main/runtime.ts';
import type { UnitSink } from '#proxy/runtime/sources/source.ts';
import { readProxySettings } from '#proxy/settings.ts';
import type { RequestRecord } from '#proxy/telemetry/metrics/record.ts';
import { type Redacted, redacted } from '#proxy/telemetry/samples/redact.ts';
import { placeFindings } from '../input/read-input.ts';
import { findingLines } from '../print.ts';
import { localSource } from '../run/local-source.ts';
import type { Script, Selector, Test } from './format.ts';
import { loopback, type Network } from './network.ts';
import { addMissing, providerAt, replacedContent } from './replacements.ts';
import { Sessions } from './sessions.ts';
import { StandIns } from './stand-ins.ts';
import { Tokens } from './tokens.ts';

interface Start {
  readonly events: readonly ObjectEvent[];
  readonly settings: OperatorSettings & { readonly realIpFrom: string; readonly trustedPeers: string };
  readonly tests: readonly Test[];
  /** How stand-ins answer the requests that filters make while they start. */
  readonly scripts: readonly Script[];
  readonly log: Log;
}

const maxStartMs = 30_000;

export class TestGateway implements AsyncDisposable {
  readonly network: Network;
  readonly standIns = new StandIns();
  readonly tokens = new Tokens();
  readonly sessions = new Sessions();
  /** Finished requests, by the port of the client. */
  readonly records = new Map<number, Redacted>();
  /** The verdicts of WAF filters since the current test began. */
  readonly verdicts: VerdictNotice[] = [];
  readonly detections: Promise<unknown>[] = [];
  /** `RULE INDEX` of each path that got a request. */
  readonly reached = new Set<string>();
  /** Key sets and discovery documents. */
  readonly documents: Script[] = [];
  /** Calls that the gateway makes in the background, independently of any test. */
  readonly background: Selector[] = [];
  private readonly run = new AsyncDisposableStack();
  private control: Control | null = null;
  private listeners: Unit<'listener'>[] = [];
  /** `host:port` of all rules. */
  private hosts: ReadonlySet<string> = new Set();
  /** The key of the EndpointSlice of the functions' runner, or `` if there is none. Null until the gateway has started. */
  private runnerSlice: string | null = null;
  private ingress = ingressOfFiles;
  private runtime: Runtime | null = null;
  private rejected: readonly Rejection[] = [];

  constructor(network: Network) {
    this.network = network;
    this.run.use(this.standIns);
    const onVerdict = (notice: unknown) => {
      if (notice instanceof Promise) this.detections.push(notice);
      else this.verdicts.push(notice as VerdictNotice);
    };
    subscribe(verdictChannel, onVerdict);
    this.run.defer(() => void unsubscribe(verdictChannel, onVerdict));
    network.redirect = async (server) => {
      const address = splitHostPort(server);
      if (address.host === loopback && address.port === this.runnerPort()) return address.port;
      const isLocal = /^127\.0\.0\.1$|^::1$|\.localhost$/.test(address.host);
      return (isLocal ? this.listenerAt(address) : undefined) ?? (await this.standIns.portOf(server));
    };
  }

  async start(start: Start): Promise<{ control: Control; added: string[]; errors: string[] }> {
    const { settings, tests, log } = start;
    const control = this.run.use(await this.startOperator(start));
    this.control = control;
    const added = await addMissing(control, [...new Set(tests.map(({ request }) => addressOf(request.url).host))]);
    await this.tokens.prepare(unitsOf(control), tests);
    this.sessions.prepare(unitsOf(control), tests);
    this.findServers(unitsOf(control));
    this.standIns.begin([...this.documents, ...start.scripts]);
    const done = (record: RequestRecord): void => {
      this.records.set(record.peer.port, redacted(record));
      this.reached.add(`${record.rule} ${record.pathIndex}`);
    };
    const flags = [
      '--threads=0',
      `--admin=${loopback}:0`,
      '--access-log=off',
      '--waf-timeout=1m',
      `--real-ip-from=${settings.realIpFrom}`,
      `--trusted-peers=${settings.trustedPeers}`,
    ];
    const proxy = await startProxy(readProxySettings(flags, {}), {
      log,
      hooks: { observer: { done } },
      source: ({ name }) => localSource(control.sessions, name, log),
      sink: (runtime) => this.sinkOf(runtime, runnerService(settings.release).name),
    });
    this.runtime = this.run.use(proxy).runtime;
    for (const table of this.runtime.memory.budgets.values()) table.countAlone();
    await until(() => this.awaited(control).length === 0, maxStartMs);
    // A filter answers 503 until it has read its keys or its discovery document.
    await until(() => BackgroundFetch.pending === 0, maxStartMs);
    this.listeners = unitsOf(control).filter((unit) => unit.kind === 'listener');
    this.hosts = hostsOf(control.compiler.units());
    this.runnerSlice = runnerSliceOf(control);
    this.ingress = control.compiling.ingress ?? ingressOfFiles;
    const rejections = this.rejected.flatMap(({ unit, diagnostics }) =>
      diagnostics.map(({ message }) => `${unit}: ${message}`),
    );
    return { control, added, errors: [...errorsOf(control), ...new Set(rejections), ...this.awaited(control)] };
  }

  /** The free port that replaces that of the URL. As behind a load balancer, 80 and 443 lead to the ports of Ingresses. */
  portFor(url: URL): number {
    const address = addressOf(url);
    const usual = url.protocol === 'https:' ? this.ingress.https : this.ingress.http;
    const ports = [address.port, Number(url.port || usual)];
    const port = [...ports.filter((each) => this.hosts.has(`${url.hostname}:${each}`)), ...ports]
      .map((each) => this.listenerAt({ ...address, port: each }))
      .find((each) => each !== undefined);
    if (port !== undefined) return port;
    const open = this.listeners.map(({ content }) => `${content.port} (${content.protocol})`).join(', ');
    throw new Error(`no object listens on port ${address.port}; the gateway has ${open || 'no ports'}`);
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.run.disposeAsync();
  }

  private runnerPort(): unknown {
    const { control } = this;
    const slice = control?.store.get(this.runnerSlice ?? runnerSliceOf(control));
    return mappingsIn(slice?.spec['ports'])[0]?.['port'];
  }

  private listenerAt({ host, port }: Address): number | undefined {
    const all = this.listeners.filter(({ content }) => content.port === port && content.streams !== 'udp');
    const listener = all.find(({ content }) => content.address === host) ?? all[0];
    return listener && this.runtime?.addressOf(listener.name)?.port;
  }

  private async startOperator({ events, settings, log }: Start): Promise<Control> {
    const port = await this.standIns.listen((socket) =>
      socket.once('data', (server: Buffer) => {
        this.network.redirect(server.toString()).then(
          (found) => socket.end(String(found)),
          () => socket.destroy(),
        );
      }),
    );
    const env = { EASEGRESS_RUNNER_STAND_INS: String(port) };
    const list = extensions.map((each) => (each === functions ? each : { ...each, start: () => Promise.resolve({}) }));
    // With an empty `functionGateway`, cron triggers have no address to call, so they cannot disturb a test.
    const context = { settings: { ...settings, functionGateway: '' }, env, cluster: null, proxy: null };
    const { start: extend } = new RunningExtensions(list, { ...context, authority: null, leadership: soleLeadership });
    const fixed: ObjectSource = {
      start: (listener) => Promise.resolve(listener([...events, { type: 'synced' }])),
      [Symbol.asyncDispose]: () => Promise.resolve(),
    };
    const source = withCompiledPolicies(fixed);
    return startControl({ source, compiling: compilerOptionsOf(settings), extend, log, print: () => {} });
  }

  /** Finds the URLs in filters, functions and the settings of tracing. */
  private findServers(units: readonly AnyUnit[]): void {
    const documents = new Map(this.tokens.keySets());
    for (const { kind, content } of units) {
      for (const [, field, text = ''] of JSON.stringify(content).matchAll(/(?:"(\w+)":")?(https?:\/\/[^\s"'`\\]+)/gi)) {
        const url = URL.parse(text);
        if (url === null) continue;
        const { host, port } = addressOf(url);
        const selector = { server: this.network.serverAt(host, port), path: url.pathname + url.search };
        this.standIns.add(selector.server);
        const document = field === 'discovery' ? providerAt(text) : documents.get(text);
        if (document !== undefined || kind === 'owner') this.background.push(selector);
        if (document === undefined) continue;
        const body = Buffer.from(JSON.stringify(document));
        const headers: [string, string][] = [['content-type', 'application/json']];
        this.documents.push({ ...selector, answers: [{ status: 200, headers, body, delayMs: 0 }] });
      }
    }
  }

  private sinkOf(runtime: Runtime, runner: string): UnitSink {
    const replaced = <C extends LiveChange>(change: C): C => ({
      ...change,
      // The compiler of this process has made the units.
      upserts: (change.upserts as readonly AnyUnit[]).map((unit) => {
        const isRunner = unit.kind === 'endpoints' && unit.origins[0]?.name === runner;
        return isRunner ? unit : { ...unit, content: replacedContent(unit, this) };
      }),
    });
    return {
      apply: async (change) => {
        const result = await runtime.apply(replaced(change));
        this.rejected = result.rejected;
        return result;
      },
      live: (change) => runtime.live(replaced(change)),
      table: () => runtime.table(),
      onVerdict: null,
    };
  }

  /** Lists the parts of the gateway that are not ready yet. */
  private awaited(control: Control): string[] {
    const { version = '', entries = {} } = this.runtime?.table() ?? {};
    const units = unitsOf(control);
    if (version === '' || !control.loop.quiet || units.some(({ name, hash }) => (entries[name] ?? hash) !== hash))
      return ['the gateway has not loaded the objects'];
    return units.flatMap((unit) => {
      if (unit.kind !== 'function') return [];
      const key = `FunctionSpec/${unit.content.namespace}/${unit.content.name}`;
      const ready = control.statuses.all.get(key)?.conditions.find(({ type }) => type === 'Ready');
      return ready?.status === 'True' ? [] : [`${key} is not ready: ${ready?.message}`];
    });
  }
}

/** Polls until `isDone` is true or `maxMs` have passed. A timeout is not an error. */
export async function until(isDone: () => boolean, maxMs: number): Promise<void> {
  const end = performance.now() + maxMs;
  do await sleep(5);
  while (!isDone() && performance.now() < end);
}

function addressOf(url: URL): Address {
  return serverOf(url.host, url.protocol === 'https:' ? 443 : 80);
}

function hostsOf(units: Units): Set<string> {
  const hosts = new Set<string>();
  for (const { unit } of units.values()) {
    if (unit.kind !== 'owner') continue;
    const port = unitOf(units, unit.content.listener, 'listener')?.content.port;
    for (const rule of unit.content.rules)
      for (const { value } of unitOf(units, rule, 'rule')?.content.hosts ?? []) hosts.add(`${value}:${port}`);
  }
  return hosts;
}

/** The runner's EndpointSlices are the only ones that come from no file. */
function runnerSliceOf({ store }: Control): string {
  const slice = store.list().find(({ kind, location }) => kind === 'EndpointSlice' && location === '');
  return slice === undefined ? '' : keyOf(slice);
}

function unitsOf({ compiler }: Control): AnyUnit[] {
  return Array.from(compiler.units().values(), ({ unit }) => unit);
}

function errorsOf({ store, compiler }: Control): string[] {
  const ofObjects = store.list().flatMap((object) =>
    (compiler.diagnostics().get(keyOf(object)) ?? []).map((one) => ({
      ...one,
      location: locationOf(object, one.path),
    })),
  );
  return findingLines([...placeFindings(store), ...ofObjects].filter(({ severity }) => severity === 'error'));
}
