// The text of `easegress help`.

import type { FlagLine } from '#proxy/common/process/flags.ts';
import type { CommandHelp } from './catalog.ts';

export const usage = `easegress: a service gateway

  easegress run -f PATH [flags]     run operator and proxy in one process, from a folder
  easegress operator --files PATH   run the control plane: compile objects, push them to proxies
  easegress operator --kubernetes   run the control plane with the objects of a cluster
  easegress proxy --operator ADDR   run the data plane: serve traffic
  easegress runner --operator ADDR  run the inline functions of a namespace
  easegress sidecar --service NAME  run beside a program, and connect it to the mesh
  easegress validate -f PATH        list all problems with objects
  easegress test PATH               send test requests through the gateway, to stand-in servers
  easegress compile -f PATH         print the units that proxies would receive
  easegress diff --from OLD -f NEW  show what a change does to requests
  easegress bundle PATH             print a folder for a cluster, with its code in ConfigMaps
  easegress status                  show which objects are served, and which proxies are behind
  easegress top                     show what fails and what is slow, since when, and why
  easegress explain HOST/PATH       show which rule would serve a request, and why
  easegress console                 print a link to the web console
  easegress purge NAME --url URL    remove cached responses of a Pipeline from all proxies
  easegress hosts                   list which namespace holds each host; also assign and release
  easegress get [KIND [NAME]]       list the objects of a gateway with --api-addr; also describe
  easegress apply -f PATH           create or update its objects; also delete
  easegress migrate nginx           show which Ingresses of ingress-nginx can move here
  easegress convert ingress         print Gateways, HTTPRoutes and Pipelines that replace Ingresses
  easegress compare [flags]         show how the answers of an old and a new gateway differ
  easegress new function NAME       create a folder with a function and its test
  easegress new filter NAME         create a folder with a filter of your own and its test
  easegress new wasm NAME           create an AssemblyScript project for a WebAssembly filter
  easegress wasm list-data P F      show the shared data of a WebAssembly filter; also apply-data and delete-data
  easegress docs [PAGE]             print a page of the manual
  easegress schema                  print a JSON Schema of manifests, for editors
  easegress completion SHELL        print completions for bash, zsh or fish
  easegress version                 print the version
  easegress help [command]          show the examples and flags of a command

Environment variables can replace flags: EASEGRESS_STATE_DIR for --state-dir.
Exit codes: 0 for success, 1 for a problem, 2 for incorrect usage.
`;

/** In the order in which they are shown. A flag belongs to the first group that matches, or else to `Flags`. */
const groups: readonly (readonly [title: string, names: RegExp])[] = [
  ['Cluster', /^(kubernetes|kubeconfig|context|release|namespace|pod-|lease-|leader-|publish-)/],
  [
    'Between operator and proxies',
    /^(operator|listen|token-|ca$|ca-|units|proxy-(service|namespace)|fleet|push-|max-sessions)/,
  ],
  ['Admin ports and console', /^(admin|debug-port|console|api-addr|webhook)/],
  ['Ingress and certificates', /^(ingress|nginx|default-cert|class-name|external-names)/],
  ['Gateway API and Knative', /^(gateway|knative|private-|easegress-gateway)/],
  ['Functions, mesh, MQTT, registries, ACME and AI', /^(function|mesh|mqtt|registr|acme|ai-)/],
  ['Clients', /^(trusted-peers|request-ids|proxy-protocol|max-connections)/],
  ['What objects may reach', /^(tenancy|.*-upstreams|cluster-networks|file-roots|config-?map)/],
  ['Threads, memory and timeouts', /^(threads|memory|cache-size|.*-idle)/],
  ['Shutdown', /^(grace|deadline|ready-until)/],
  ['Logs and metrics', /^(log-|access-log|max-series|easegress-metrics)/],
  ['Tracing', /^tracing/],
];
/** Up to this many are one list. */
const maxUngrouped = 14;

export function nameOf([flag]: FlagLine): string {
  return /--([\w-]+)/.exec(flag)?.[1] ?? '';
}

export function groupedFlags(flags: readonly FlagLine[]): [title: string, flags: FlagLine[]][] {
  const titleOf = (flag: FlagLine): string =>
    (flags.length > maxUngrouped ? groups.find(([, names]) => names.test(nameOf(flag)))?.[0] : undefined) ?? 'Flags';
  const byTitle = Map.groupBy(flags, titleOf);
  return ['Flags', ...groups.map(([title]) => title)].flatMap((title) => {
    const found = byTitle.get(title);
    return found === undefined ? [] : [[title, found]];
  });
}

export function helpText({ usage: forms, about, examples, flags }: CommandHelp): string {
  const width = Math.max(...flags.map(([flag]) => flag.length)) + 2;
  const parts = [
    forms.map((form) => `easegress ${form}`),
    [about],
    ['Examples:', ...examples.map((example) => `  easegress ${example}`)],
    ...groupedFlags(flags).map(([title, lines]) => [
      `${title}:`,
      ...lines.map(([flag, text]) => `  ${flag.padEnd(width)}${text}`),
    ]),
  ];
  return `${parts.map((lines) => lines.join('\n')).join('\n\n')}\n`;
}
