// Sends the same requests to Envoy, and to the gateway with the output of `easegress convert envoy-gateway`.

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import path from 'node:path';
import {
  envoyObject,
  envoyPolicy,
  gatewayApiObject,
  opaqueSecret,
  routeFilterRef,
} from '#test/support/fixtures/envoy-manifests.ts';
import { service } from '#test/support/fixtures/ingress-manifests.ts';
import { startConverted } from '#test/support/gateway/converted-world.ts';
import { reservePort } from '#test/support/ports.ts';
import { compare, type Probe } from '../compare.ts';
import { outcomeOf, startBackend } from '../nginx/exchange.ts';
import type { Suite } from '../suite.ts';
import { install, temporaryFolder } from '../tool.ts';
import { startGrpcAuth, startHttpAuth } from './auth-servers.ts';
import { envoyConfig } from './config.ts';
import { differences } from './differences.ts';
import { apiKey, type Route, type Site, sites as allSites, type Spec, users } from './sites.ts';

/** By the name of a site or Service. */
type Ports = Record<string, number>;

export const envoy: Suite = {
  name: 'envoy',
  async run({ only }) {
    const [command = ''] = await install('envoy');
    await using stack = new AsyncDisposableStack();
    const sites = allSites.filter(({ host }) => host === (only ?? host));
    const services: Ports = {
      app: stack.use(await startBackend('app')).port,
      other: stack.use(await startBackend('other')).port,
      'http-auth': stack.use(await startHttpAuth()).port,
      'grpc-auth': stack.use(await startGrpcAuth()).port,
    };
    const [theirs, ours]: [Ports, Ports] = [{}, {}];
    for (const { host } of sites) for (const ports of [theirs, ours]) ports[host] = await reservePort();
    const file = path.join(stack.use(temporaryFolder()).path, 'envoy.json');
    writeFileSync(file, JSON.stringify(envoyConfig(sites, theirs, services)));
    stack.use(await startEnvoy(command, file));
    // Sites that widen trust get a fleet, so each of them has a gateway of its own.
    const fleets = Map.groupBy(sites, ({ host, client }) =>
      (client?.['clientIPDetection'] ?? client?.['proxyProtocol']) ? host : '',
    );
    for (const fleet of fleets.values()) {
      const objects = [...fleet.flatMap((site) => objectsOf(site, ours[site.host])), ...sharedObjects(services)];
      stack.use(await startConverted(objects));
    }
    const probes = sites.flatMap(({ host, requests }) =>
      requests.map((request): Probe<Ports> => ({
        host,
        name: request.replace(/Bearer \S+/, 'Bearer …'),
        async send(ports) {
          const outcome = await outcomeOf({ http: ports[host] ?? 0, https: 0 }, host, request);
          // A different status would hide the differences in the headers of a preflight.
          const status = outcome['status'] ?? '';
          return { ...outcome, status: status === '204' ? '200' : status, 'exact status': status };
        },
      })),
    );
    return await compare(probes, { theirs, ours }, { differences, isWhole: only === undefined });
  },
};

function objectsOf(site: Site, port: number | undefined): Spec[] {
  const { host, listener = {}, routes } = site;
  const kinds = { client: 'ClientTrafficPolicy', security: 'SecurityPolicy', traffic: 'BackendTrafficPolicy' };
  const policies = (specs: Spec, target: string, metadata: Spec): Spec[] =>
    Object.entries(kinds).flatMap(([key, kind]) =>
      key in specs ? [envoyPolicy(kind, target, specs[key], metadata)] : [],
    );
  const listeners = [{ name: 'http', protocol: 'HTTP', port, allowedRoutes: { namespaces: { from: 'All' } } }];
  return [
    gatewayApiObject('Gateway', host, { gatewayClassName: 'easegress', listeners }),
    ...policies(site, `Gateway/${host}`, {}),
    ...policies(listener, `Gateway/${host}/http`, { name: `${host}-http` }),
    ...routes.flatMap((route, index) => {
      const [name, metadata] = [`${host}-${index}`, { namespace: route.namespace ?? 'default' }];
      const spec = { parentRefs: [{ name: host, namespace: 'default' }], rules: [ruleOf(route, name)] };
      return [
        gatewayApiObject('HTTPRoute', name, spec, metadata),
        ...(route.filter ? [envoyObject('HTTPRouteFilter', name, route.filter, metadata)] : []),
        ...policies(route, `HTTPRoute/${name}`, metadata),
      ];
    }),
  ];
}

function ruleOf(
  { prefix, regexp, filter, method, header, rewrite, cors, service: name = 'app' }: Route,
  filterName: string,
): Spec {
  const urlRewrite = { path: { type: 'ReplacePrefixMatch', replacePrefixMatch: rewrite } };
  return {
    matches: [
      {
        path: regexp ? { type: 'RegularExpression', value: regexp } : { value: prefix },
        method,
        headers: header === undefined ? [] : [{ name: header, value: 'true' }],
      },
    ],
    filters: [
      ...(filter ? [routeFilterRef(filterName)] : []),
      ...(rewrite === undefined ? [] : [{ type: 'URLRewrite', urlRewrite }]),
      ...(cors ? [{ type: 'CORS', cors }] : []),
    ],
    backendRefs: filter?.['directResponse'] ? undefined : [{ name, port: 80 }],
  };
}

function sharedObjects(services: Ports): Spec[] {
  const objects: Spec[] = [
    ...Object.entries(services).flatMap(([name, port]) => service(name, port)),
    opaqueSecret('users', { '.htpasswd': users }),
    opaqueSecret('keys', { shop: apiKey }),
  ];
  return ['default', 'shop'].flatMap((namespace) =>
    objects.map((one) => ({ ...one, metadata: { ...one['metadata'], namespace } })),
  );
}

async function startEnvoy(command: string, file: string): Promise<AsyncDisposable> {
  const child = spawn(command, ['-c', file, '--concurrency', '1', '--disable-hot-restart'], { timeout: 600_000 });
  const closed = once(child, 'close');
  await new Promise<void>((resolve, reject) => {
    let log = '';
    child.stderr.setEncoding('utf8').on('data', (text: string) => {
      if ((log += text).includes('starting main dispatch loop')) resolve();
    });
    closed.then(() => reject(new Error(`Envoy did not start: ${log.slice(-2000)}`)), reject);
  });
  return {
    async [Symbol.asyncDispose]() {
      child.kill();
      await closed;
    },
  };
}
