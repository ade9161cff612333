// `easegress convert ingress`: prints Gateways, HTTPRoutes and Pipelines that behave like the given Ingresses, and
// reports on standard error what they cannot express. The command is read-only.

import { z } from 'zod';
import { ingressClassNameOf } from '#operator/dialects/ingress/nginx/annotations/class.ts';
import { keyOf } from '#operator/resources/object.ts';
import { parseObject } from '#operator/resources/validation/parse-object.ts';
import { writeYaml } from '#operator/resources/yaml/yaml.ts';
import { counted } from '#proxy/common/primitives/text/wording.ts';
import { SettingsError } from '#proxy/common/process/flags.ts';
import { type CommandArguments, commandFields, readArguments } from '../input/arguments.ts';
import { lines, placeOf, printed, reportUnread } from '../print.ts';
import { type Input, readInput } from '../input/read-input.ts';
import type { Terminal } from '../terminal.ts';
import { convertEnvoyGateway } from './envoy/command.ts';
import { convertIngress } from './ingress-objects.ts';
import { Names } from './names.ts';
import { type ReadIngress, surveyOf } from './survey.ts';

const port = z.int().min(1, 'two ports, such as 80,443').max(65_535, 'two ports, such as 80,443');

export const convertFields = {
  gateway: z
    .string()
    .regex(/^(([a-z\d-]+\/)?[a-z\d][a-z\d.-]*)?$/, 'a name, or namespace/name')
    .default('')
    .describe('attach the routes to this Gateway, as name or namespace/name; default: write a Gateway per Ingress'),
  ports: z
    .string()
    .regex(/^\d{1,5},\d{1,5}$/, 'two ports, such as 80,443')
    .transform((text) => text.split(',').map(Number))
    .pipe(z.tuple([port, port]))
    .prefault('80,443')
    .describe('ports of the listeners for HTTP and HTTPS'),
  fromClass: z.string().default('').describe('also convert the Ingresses of these classes, comma-separated'),
  ...commandFields,
};

export async function convertCommand(argv: readonly string[], terminal: Terminal): Promise<number> {
  const [from, ...rest] = argv;
  if (from === 'openapi') return (await import('../serve/prepare.ts')).convertOpenApi(rest, terminal);
  if (from === 'envoy-gateway') return convertEnvoyGateway(rest, terminal);
  if (from !== 'ingress')
    throw new SettingsError('name the kind to convert: `easegress convert ingress`, `envoy-gateway` or `openapi`');
  const asked = readArguments(convertFields, rest, terminal);
  const input = await readInput(forConversion(asked, terminal), terminal);
  const unread = reportUnread(input, terminal);
  const { gateway, ports, fromClass, output } = asked.settings;
  const { ingresses, notes } = ingressesOf(input, fromClass.split(','));
  const context = {
    survey: surveyOf(ingresses, input.objects),
    names: new Names(input.objects),
    className: input.className,
    gateway,
    ports: { http: ports[0], https: ports[1] },
  };
  const results = ingresses
    .filter(({ raw }) => input.checked.has(keyOf(raw)))
    .map((ingress) => ({ place: placeOf(ingress.raw, ingress.raw.location), ...convertIngress(ingress, context) }));
  const items = results.flatMap(({ objects }) => objects);
  const list = { apiVersion: 'v1', kind: 'List', items };
  terminal.out(printed(output === 'json' ? 'json' : 'text', list, () => items.map(writeYaml).join('---\n')));
  const kept = results.filter(({ obstacles }) => obstacles.length > 0).length;
  terminal.err(
    lines([
      ...results.flatMap(({ place, obstacles, differences }) => [
        ...obstacles.map((text) => `error: ${place}: not converted: ${text}`),
        ...differences.map((text) => `warning: ${place}: ${text}`),
      ]),
      ...notes,
      summary(results.length, kept),
    ]),
  );
  return results.length > 0 && kept + unread === 0 ? 0 : 1;
}

/**
 * ingress-nginx Ingresses keep their ingress-nginx semantics, even if the operator does not serve that class. Existing
 * routes are read even if the operator does not serve them, so that the output overwrites none of them.
 */
function forConversion(asked: CommandArguments, terminal: Terminal): CommandArguments {
  const adopt: CommandArguments['adopt'] = (flags, place) => {
    if (flags.length > 0 && !asked.adopt(flags, place).settings.gatewayApi) {
      terminal.err(lines(['note: the operator does not serve routes; set `gatewayAPI.enabled` in the chart first']));
    }
    return asked.adopt(['--nginx-class=nginx', ...flags, '--gateway-api=true'], place);
  };
  return { ...asked, adopt };
}

/** Oldest first. Other classes are skipped, because their Ingresses may be meant for a different audience. */
function ingressesOf(input: Input, further: readonly string[]): { ingresses: ReadIngress[]; notes: string[] } {
  const ingresses: ReadIngress[] = [];
  const others = new Map<string, number>();
  for (const raw of input.objects) {
    if (raw.kind !== 'Ingress') continue;
    const { value, diagnostics } = parseObject(raw, input.compiler);
    if (value?.kind !== 'Ingress') continue;
    const name = ingressClassNameOf(raw) ?? input.className;
    if (name === input.className || further.includes(name) || value.spec.nginx?.isNginxClass === true) {
      ingresses.push({ raw, spec: value.spec, diagnostics });
    } else if (input.checked.has(keyOf(raw))) others.set(name, (others.get(name) ?? 0) + 1);
  }
  return {
    ingresses: ingresses.toSorted(
      (a, b) => Number(a.raw.createdAt > b.raw.createdAt) - Number(a.raw.createdAt < b.raw.createdAt),
    ),
    notes: [...others].map(([name, count]) => `note: left out ${count} of class ${name}; add --from-class=${name}`),
  };
}

function summary(total: number, kept: number): string {
  if (total === 0) return 'error: there is no Ingress to convert';
  const converted = `converted ${total - kept} of ${counted(total, 'Ingress', 'Ingresses')}`;
  return kept === 0 ? converted : `${converted}; keep the others, which can share their hosts with routes`;
}
