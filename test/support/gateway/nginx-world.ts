// A gateway that serves Ingresses of the class nginx, with the Services `app`, `other` and `errors` behind it.

import { type Answer, get } from '../clients/answers.ts';
import { startEchoUpstream } from '../servers/echo-upstream.ts';
import { backend, ingress, type Meta, service } from '../fixtures/ingress-manifests.ts';
import { manifest } from '../fixtures/manifests.ts';
import { reservePort } from '../ports.ts';
import { startWorld } from './world.ts';

type Fields = Readonly<Record<string, unknown>>;
type Texts = Readonly<Record<string, string>>;

interface More extends Meta {
  /** Default: the name of the Ingress. */
  readonly host?: string;
  /** Services by path. `=/a` is Exact, `~/a` ImplementationSpecific. */
  readonly paths?: Texts;
  readonly spec?: Fields;
}

const pathTypes: Texts = { '=': 'Exact', '~': 'ImplementationSpecific' };

/** `keys` are annotations without their prefix. */
export function nginxIngress(name: string, keys: Texts, more: More = {}): Fields {
  const { host = name, paths: services = { '/': 'app' }, spec, ...meta } = more;
  const paths = Object.entries(services).map(([path, to]) => ({
    path: path.replace(/^[=~]/, ''),
    pathType: pathTypes[path.charAt(0)] ?? 'Prefix',
    backend: backend(to),
  }));
  const prefixed = Object.entries(keys).map(([key, value]) => [`nginx.ingress.kubernetes.io/${key}`, value] as const);
  const annotations = { ...Object.fromEntries(prefixed), ...meta.annotations };
  return ingress(
    name,
    { ingressClassName: 'nginx', rules: [{ host, http: { paths } }], ...spec },
    { ...meta, annotations },
  );
}

/** What a Service has received. */
export function seenBy({ body }: Answer): { server: string; method: string; url: string; headers: Texts } {
  return JSON.parse(body) as ReturnType<typeof seenBy>;
}

export type NginxWorld = Awaited<ReturnType<typeof startNginxWorld>>;

/** Loopback is a trusted peer, so `X-Forwarded-For` sets the address of the client. */
export async function startNginxWorld(
  objects: readonly Fields[],
  operatorFlags: Texts = {},
  flags: Texts = { 'trusted-peers': '127.0.0.0/8' },
) {
  const rest = new AsyncDisposableStack();
  const [http, https] = [await reservePort(), await reservePort()];
  const services = await Promise.all(
    ['app', 'other', 'errors'].map(async (name) => service(name, rest.use(await startEchoUpstream(name)).port)),
  );
  const world = rest.use(
    await startWorld({
      operatorFlags: { 'ingress-ports': `${http},${https}`, 'nginx-class': 'nginx', ...operatorFlags },
      flags,
      manifests: { 'services.yaml': manifest(...services.flat()), 'objects.yaml': manifest(...objects) },
    }),
  );
  const ask = (host: string, target: string, ...fields: string[]): Promise<Answer> =>
    world.ask(http, get(target, host, ...fields));
  return {
    world,
    http,
    https,
    ask,
    /** Returns `app /target` if a Service responds, `302 location` for a redirect, and otherwise the status. */
    async outcome(host: string, target: string, ...fields: string[]): Promise<string> {
      const answer = await ask(host, target, ...fields);
      if (answer.body.includes('"server":')) return `${seenBy(answer).server} ${seenBy(answer).url}`;
      return [answer.status, ...(answer.headers.get('location') ?? [])].join(' ');
    },
    [Symbol.asyncDispose]: () => rest.disposeAsync(),
  };
}
