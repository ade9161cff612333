// The `easegress help COMMAND` text for the commands in this folder.

import { z } from 'zod';
import { describeFlags } from '#proxy/common/process/flags.ts';
import { commandFields } from './input/arguments.ts';
import { compareFields } from './compare/compare.ts';
import { consoleSettings } from './console.ts';
import { convertFields } from './convert/convert.ts';
import { explainFields } from './explain/explain.ts';
import { hostsSettings } from './hosts.ts';
import { migrateFields } from './migrate/migrate.ts';
import { objectSettings } from './objects/client.ts';
import { purgeSettings } from './purge/purge.ts';
import { statusFields } from './status/status.ts';
import { topSettings } from './top/top.ts';
import { wasmSettings } from './wasm-data.ts';

const places = ['-f, --files PATH', 'file, folder, or - for standard input; can be repeated'] as const;
const headers = ['--header NAME:VALUE', 'header of the request; can be repeated'] as const;
const purgeSelectors = [
  ['--url URL', 'one URL with its query, or a path for all hosts; can be repeated'],
  ['--prefix URL', 'all URLs or paths that start with this; can be repeated'],
  ['--tag TAG', 'responses with this tag in Cache-Tag or Surrogate-Key; can be repeated'],
  ['--all', 'all responses of the object'],
] as const;
const common = `Short forms: -o for --output, -n for --namespace. Without -f the command reads the cluster that kubectl uses. With -f and
--kubernetes the result is as if the files had been applied to the cluster. Exit code 2 means incorrect usage.
`;

function page(usage: string, about: string, flags: string): string {
  return `easegress ${usage} [flags]\n\n${about}\n${common}\n${flags}`;
}

const everywhere = ['-A, --all-namespaces', 'objects of all namespaces'] as const;

function objectPage(usage: string, about: string, first: readonly (readonly [string, string])[]): string {
  const api = 'It needs a gateway that runs from a folder with --api-addr; in a cluster, use kubectl.';
  const data = 'For custom data, use `customdatakind [NAME …]` or `customdata KIND [ID …]` in place of a kind.';
  const codes = 'Exit code 1 if the gateway refuses, 2 for incorrect usage.';
  return `easegress ${usage} [flags]\n\n${about}\n${api}\n${data}\n${codes}\n\n${describeFlags(objectSettings, { first })}`;
}

export const commandHelp: Readonly<Record<string, string>> = {
  get: objectPage('get [KIND [NAME …]]', 'Lists objects with their state and file, or prints them with -o yaml.', [
    everywhere,
  ]),
  describe: objectPage('describe KIND [NAME …]', 'Shows the conditions, findings, fields and figures of objects.', [
    everywhere,
  ]),
  apply: objectPage('apply -f PATH', 'Creates or updates objects. The gateway saves them in its folder.', [places]),
  delete: objectPage('delete KIND NAME …', "Deletes objects, and removes them from the gateway's folder.", [
    ['--all', 'all objects of the kind, instead of names'],
    ['-f, --files PATH', 'the objects of a file or folder, instead of kind and names'],
    everywhere,
  ]),
  new: `easegress new filter NAME
easegress new wasm NAME

Creates the folder NAME with a filter of your own, a manifest that uses it, and a test. A \`filter\` is written in TypeScript
(see proxy/filters/custom), a \`wasm\` filter in AssemblyScript (see proxy/filters/wasm-host).
`,
  wasm: `easegress wasm list-data PIPELINE FILTER [flags]
easegress wasm apply-data PIPELINE FILTER KEY=VALUE … [flags]
easegress wasm delete-data PIPELINE FILTER [flags]

Shows, sets or deletes the shared data of a WasmHost filter through the debug port of one proxy. Changes reach all proxies.
Exit code 1 if the proxy refuses, 2 for incorrect usage.

${describeFlags(wasmSettings, { first: [['-f, --files PATH', 'for apply-data: YAML or JSON file with keys and values']] })}`,
  console: `easegress console [flags]

Prints a link to the web console, which signs one browser in. Without --debug it uses the cluster that kubectl uses, and
keeps running: it forwards a port to the operator, and sends the token of your kubeconfig with each request.

${describeFlags(consoleSettings)}`,
  top: `easegress top [[KIND/]NAME] [flags]

Shows what fails and what is slow, since when, and which object causes it, and a table of the traffic of all proxies. A name
limits it to the traffic of that object. At a terminal it refreshes until you press q. Without --debug it forwards the debug
port of the operator in the cluster that kubectl uses. Exit code 1 if a proxy is missing from the figures, 2 for incorrect usage.

${describeFlags(topSettings)}`,
  purge: `easegress purge [KIND/]NAME [flags]

Removes cached responses of a Pipeline, or of httpserver/NAME or globalfilter/NAME, from all proxies. Without --debug it uses
the cluster that kubectl uses, where you need permission to get and patch the object and to list events. Exit code 1 if a
connected proxy has not confirmed, 2 for incorrect usage.

${describeFlags(purgeSettings, { first: purgeSelectors })}`,
  hosts: `easegress hosts [flags]
easegress hosts assign HOST NAMESPACE [flags]
easegress hosts release HOST [flags]

Lists the recorded holders of hosts under \`tenancy: strict\`, gives a host to a namespace at once, or frees it for the oldest
object that claims it. HOST is a name, a wildcard such as '*.example.com', or '*' for rules without a host. Without --debug it
uses the cluster that kubectl uses, where you need permission to get and update ConfigMaps in the namespace of the operator.
Exit code 1 if the record cannot be read or changed, 2 for incorrect usage.

${describeFlags(hostsSettings)}`,
  migrate: page(
    'migrate nginx [-f PATH …]',
    'Shows which Ingresses of ingress-nginx work here as they are, which differ, and which would answer 503. It changes nothing.\nExit code 1 unless all of them can move, or if a global option that protects cannot be carried over.\n',
    describeFlags(z.strictObject(migrateFields), { first: [places] }),
  ),
  convert: page(
    'convert ingress [-f PATH …]',
    'Prints Gateways, HTTPRoutes and Pipelines that answer like the Ingresses, and on standard error what they cannot express.\nIt changes nothing. Exit code 1 unless all Ingresses were converted.\n',
    describeFlags(z.strictObject(convertFields), { first: [places] }),
  ),
  compare: page(
    'compare --old URL --new URL',
    'Sends the same requests to two gateways and shows per Ingress what differs in status, headers, body and certificate. The\nrequests reach your backends. Certificates are compared, not verified. Exit code 1 if an answer differs.\n',
    describeFlags(z.strictObject(compareFields), { first: [places, headers] }),
  ),
  validate: page(
    'validate [-f PATH …]',
    'Lists all problems with the objects and their location. Exit code 1 if there are errors, or if a field that restricts\nis misspelt.\n',
    describeFlags(z.strictObject(commandFields), { first: [places] }),
  ),
  compile: page(
    'compile [-f PATH …]',
    'Prints the units that proxies would receive, without secrets, and problems on standard error. Exit code 1 if there\nare errors.\n',
    describeFlags(z.strictObject(commandFields), { first: [places] }),
  ),
  status: page(
    'status [-f PATH …]',
    'Shows which objects are accepted, resolved and served, and with --debug which proxies are behind and why, and the\nstate of breakers, servers, caches and limits. Exit code 1 if an object is not served as it specifies.\n',
    describeFlags(z.strictObject(statusFields), { first: [places] }),
  ),
  explain: page(
    'explain HOST[:PORT]/PATH',
    'Shows which rule would serve a request, its pipeline and endpoints, and why other rules would not. If nothing serves the\nhost, it lists the objects that name the host and why they are not served. Without a port it checks all listeners. Exit\ncode 1 if none of them serves the request, or if the gateway itself would answer with an error other than 404.\n',
    describeFlags(z.strictObject(explainFields), { first: [places, headers] }),
  ),
};
