// `easegress migrate nginx`: shows what would happen to each ingress-nginx Ingress and, with --configmap, the chart
// values for the controller's global options. The command is read-only.

import { z } from 'zod';
import { hasNginxClass, ingressClassNameOf } from '#operator/dialects/ingress/nginx/annotations/class.ts';
import { keyOf, type RawObject } from '#operator/resources/object.ts';
import { counted } from '#proxy/common/primitives/text/wording.ts';
import { optionalValue, SettingsError } from '#proxy/common/process/flags.ts';
import { ownValue } from '#proxy/common/primitives/mapping.ts';
import { type CommandArguments, commandFields, readArguments } from '../input/arguments.ts';
import { lines, printed, reportUnread } from '../print.ts';
import type { Input } from '../input/read-input.ts';
import type { Terminal } from '../terminal.ts';
import { assess, type Assessment, canMove, nginxIngresses } from './assess.ts';
import { type ChartValues, chartValues } from './chart-values.ts';
import { type ControllerConfig, findControllerConfig, serviceTypes } from './controller-config.ts';
import { type Remark, remarksOn } from './differences.ts';
import { readNginxInput } from './nginx-input.ts';
import { ingressReport, optionLine, valuesFile } from './report.ts';
import { ingressFields } from '#operator/dialects/ingress/settings.ts';
import { withStreamServices } from './stream-services.ts';
import { skipNotes } from '../input/repository/skipped.ts';

export const migrateFields = {
  configmap: optionalValue(
    /^[^-]/,
    z.string().regex(/^(true|[a-z\d-]+\/[a-z\d][a-z\d.-]*)?$/, 'namespace/name, or no value; use -f for a file'),
  )
    .default('')
    .describe("print chart values for the controller's ConfigMap; takes namespace/name if it is not found"),
  ...commandFields,
  nginxClass: ingressFields.nginxClass.describe('class of the Ingresses to check; default: nginx'),
};

type Asked = CommandArguments<z.infer<z.ZodObject<typeof migrateFields>>>;

export async function migrateCommand(argv: readonly string[], given: Terminal): Promise<number> {
  const [from, ...rest] = argv;
  if (from !== 'nginx') throw new SettingsError('name the controller to move from: `easegress migrate nginx`');
  let stdin: Promise<Buffer> | undefined;
  const terminal = { ...given, stdin: () => (stdin ??= given.stdin()) };
  const asked = readArguments(migrateFields, rest, terminal);
  const found = await findControllerConfig(asked, terminal, asked.settings.configmap);
  return asked.settings.configmap === '' ? printIngresses(found, asked, terminal) : printValues(found, asked, terminal);
}

async function printValues(found: ControllerConfig, asked: Asked, terminal: Terminal): Promise<number> {
  if ('problem' in found)
    throw new Error(`${found.problem}; name it with --configmap NAMESPACE/NAME, or its file with -f`);
  const { nginxClass: name, nginxClassless: classless, output } = asked.settings;
  const nginxClass = { ...(name === '' ? {} : { name }), ...(classless ? { classless } : {}) };
  const chart = await withStreamServices(chartValues(found.data, nginxClass), found.streams, (titles) =>
    serviceTypes(titles, asked, terminal),
  );
  const { values, options } = chart;
  terminal.out(printed(output, { configMap: found.title, values, options }, () => valuesFile(found.title, chart)));
  // Standard output usually goes to a file.
  const lost = options.filter(({ verdict }) => verdict === 'unsupported');
  terminal.err(lines(lost.map((one) => `${one.protectionMissing ? 'error' : 'warning'}: ${optionLine(one)}`)));
  return lost.some(({ protectionMissing }) => protectionMissing) ? 1 : 0;
}

async function printIngresses(found: ControllerConfig, asked: Asked, terminal: Terminal): Promise<number> {
  const options = 'data' in found ? found.data : {};
  const chart = chartValues(options);
  const assumed = [
    `--nginx-config=${JSON.stringify(chart.config)}`,
    ...(chart.snippets ? ['--nginx-snippets=true'] : []),
    '--waf=true',
  ];
  const input = await readNginxInput(asked, terminal, assumed);
  const unread = reportUnread({ places: input.places }, terminal);
  if (unread > 0 && input.checked.size === 0) return 1;
  const ingresses = assess(input, asked.cluster, terminal.now);
  const errors = configErrors(chart, input);
  const notes = [
    ...skipNotes(input.skipped ?? []),
    ...otherClasses(input),
    ...(input.objects.some(usesModSecurity)
      ? ['the annotations of ModSecurity need `waf.enabled: true`; `easegress docs firewall` states its cost']
      : []),
    ...absentObjects(ingresses, asked.cluster),
    ...found.streams.map(
      ({ protocol, title, data }) =>
        `ConfigMap ${title} has ${protocol.toUpperCase()} services on port ${Object.keys(data).join(', ')}; --configmap prints the chart values for them`,
    ),
    'problem' in found
      ? `global options were not checked, because ${found.problem}; check them with --configmap`
      : `ConfigMap ${found.title} has the global options; --configmap prints the chart values for them`,
  ];
  const movable = ingresses.filter(({ outcome }) => canMove(outcome)).length;
  const remarks = remarksOn(nginxIngresses(input), { ...options, ...input.compiler.ingress?.nginx.config });
  const differences = [...remarks.differences, ...differingOptions(chart)];
  const absent = asked.cluster ? 0 : new Set(ingresses.flatMap((ingress) => ingress.absent)).size;
  const unchecked = uncheckedParts(input, found, { unread, absent });
  const report = { ingresses, differences, checks: remarks.checks, notes, errors, unchecked };
  terminal.out(
    printed(asked.settings.output, { total: ingresses.length, movable, ...report }, () => ingressReport(report)),
  );
  return movable > 0 && movable === ingresses.length && unread + errors.length === 0 ? 0 : 1;
}

/** One remark on the global options that differ or are unsupported. configErrors() reports those that lose a protection. */
function differingOptions({ options }: ChartValues): Remark[] {
  const names = options
    .filter(
      ({ verdict, protectionMissing }) => verdict === 'differs' || (verdict === 'unsupported' && !protectionMissing),
    )
    .map(({ option }) => option);
  const message = `these global options work differently or not at all, and --configmap says how: ${names.join(', ')}`;
  return names.length === 0 ? [] : [{ topic: 'global-options', message }];
}

/** Lists the inputs that were not examined, but could change the verdict. The report's notes say how to include them. */
function uncheckedParts(
  input: Input,
  found: ControllerConfig,
  { unread, absent }: { readonly unread: number; readonly absent: number },
): string[] {
  // Objects of other programs and files of plain data hold no Ingresses.
  const skipped = (input.skipped ?? []).filter(({ reason }) => reason !== 'foreign' && reason !== 'data');
  const counts = [
    [unread, 'unreadable document', 'unreadable documents'],
    [new Set(skipped.map(({ file }) => file)).size, 'skipped file', 'skipped files'],
    [uncountedIngresses(input).length, 'Ingress of another class or none', 'Ingresses of another class or none'],
    [absent, 'object that is not in the input', 'objects that are not in the input'],
    [found.streams.length, 'ConfigMap of TCP or UDP services', 'ConfigMaps of TCP or UDP services'],
  ] as const;
  return [
    ...counts.flatMap(([count, one, many]) => (count === 0 ? [] : counted(count, one, many))),
    ...('problem' in found ? ['global options'] : []),
    "the controller's flags",
  ];
}

function configErrors({ config, options }: ChartValues, { compiler }: Input): string[] {
  const lacking = Object.keys(config).filter((name) => ownValue(compiler.ingress?.nginx.config, name) === undefined);
  return [
    ...options.filter(({ protectionMissing }) => protectionMissing).map(optionLine),
    ...(lacking.length === 0
      ? []
      : [`\`nginxClass.config\` lacks ${lacking.join(', ')}; add the values that --configmap prints`]),
  ];
}

function usesModSecurity({ annotations }: Input['objects'][number]): boolean {
  return Object.keys(annotations).some((name) => /modsecurity|owasp/.test(name));
}

/** The Ingresses whose class is neither that of ingress-nginx nor our own. */
function uncountedIngresses({ objects, checked, compiler: { ingress } }: Input): RawObject[] {
  return objects
    .filter((one) => one.kind === 'Ingress' && checked.has(keyOf(one)))
    .filter((one) => !hasNginxClass(one, ingress?.nginx) && ingressClassNameOf(one) !== ingress?.className);
}

function otherClasses(input: Input): string[] {
  return [...Map.groupBy(uncountedIngresses(input), ingressClassNameOf)].map(([name, { length }]) => {
    const [which, flag] =
      name === null ? ['without a class', '--nginx-classless'] : [`of class ${name}`, `--nginx-class=${name}`];
    return `not counted: ${length} ${which}; if ingress-nginx serves them, check them with ${flag}`;
  });
}

function absentObjects(ingresses: readonly Assessment[], cluster: boolean): string[] {
  const all = [...new Set(ingresses.flatMap(({ absent }) => absent))];
  if (all.length === 0) return [];
  const names = all.slice(0, 5).join(', ') + (all.length > 5 ? ` and ${all.length - 5} more` : '');
  return [`${cluster ? 'missing, for ingress-nginx too' : 'not in the input, and assumed to exist'}: ${names}`];
}
