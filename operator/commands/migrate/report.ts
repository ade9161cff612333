// The output of `easegress migrate nginx`. The Ingresses are sorted from the best outcome to the worst.

import { nginxPrefix } from '#operator/dialects/ingress/nginx/annotations/catalogue.ts';
import { writeYaml } from '#operator/resources/yaml/yaml.ts';
import { counted, someOf } from '#proxy/common/primitives/text/wording.ts';
import { asNotes, lines } from '../print.ts';
import { type Assessment, canMove, type Outcome, outcomes } from './assess.ts';
import type { ChartValues, OptionVerdict } from './chart-values.ts';
import type { Remark } from './differences.ts';

const headings: Readonly<Record<Outcome, string>> = {
  works: 'Work as they are',
  differs: 'Work differently',
  undecided: 'Cannot be judged until their variables are substituted',
  incomplete: 'Would be served without some annotations',
  failing: 'Would fail some requests that ingress-nginx serves',
  closed: 'Would answer 503 on some or all paths',
};

export interface IngressReport {
  readonly ingresses: readonly Assessment[];
  readonly differences: readonly Remark[];
  readonly checks: readonly Remark[];
  readonly notes: readonly string[];
  readonly errors: readonly string[];
  /** What the verdict does not cover. */
  readonly unchecked: readonly string[];
}

export function ingressReport({
  ingresses: all,
  differences,
  checks,
  notes,
  errors,
  unchecked,
}: IngressReport): string {
  const sections = outcomes.flatMap((outcome) => {
    const some = all.filter((one) => one.outcome === outcome);
    return some.length === 0 ? [] : [`${headings[outcome]} (${some.length})`, ...some.flatMap(entryLines), ''];
  });
  const movable = all.filter(({ outcome }) => canMove(outcome)).length;
  const more = all.filter(({ outcome, withSnippets = outcome }) => !canMove(outcome) && canMove(withSnippets)).length;
  return lines([
    ...sections,
    ...remarkLines('Still different from ingress-nginx', differences),
    ...remarkLines('Check around these Ingresses', checks),
    'note: `easegress docs nginx-differences` lists what differs for every Ingress, and `easegress docs from-ingress-nginx` what to check around them',
    ...(more === 0 ? [] : [`note: ${more} more can move with \`nginxSnippets: true\`; --nginx-snippets shows how`]),
    ...asNotes(notes),
    ...errors.map((error) => `error: ${error}`),
    `${movable} of ${counted(all.length, 'Ingress', 'Ingresses')} can move today; not checked: ${unchecked.join(', ')}`,
  ]);
}

/** Advice that is true of every Ingress is left to the manual. */
function remarkLines(heading: string, remarks: readonly Remark[]): string[] {
  const entries = remarks
    .filter(({ isGeneral }) => isGeneral !== true)
    .flatMap(({ message, ingresses }) => [
      `  - ${message}`,
      ...(ingresses === undefined ? [] : [`    concerns ${someOf(ingresses, 5).join(', ')}`]),
    ]);
  return entries.length === 0 ? [] : [heading, ...entries, ''];
}

function entryLines({ namespace, name, findings, withSnippets }: Assessment): string[] {
  const start = `metadata.annotations["${nginxPrefix}`;
  const details = findings
    .filter(({ severity }) => severity !== 'info')
    .map(({ path, message }) => {
      const field = path.startsWith(start) ? path.slice(start.length, -2) : path;
      return field === '' ? `    ${message}` : `    ${field}: ${message}`;
    });
  return [
    `  ${namespace}/${name}${withSnippets === undefined ? '' : ` (with snippets on: ${withSnippets})`}`,
    ...new Set(details),
  ];
}

const optionHeadings: readonly (readonly [OptionVerdict['verdict'], string])[] = [
  ['unsupported', 'Not supported'],
  ['differs', 'Work differently'],
  ['meaningless', 'No meaning here'],
  ['works', 'Carried over'],
];

/** A values file for helm, with the verdicts as comments. */
export function valuesFile(title: string, { values, options }: ChartValues): string {
  const comments = optionHeadings.flatMap(([verdict, heading]) => {
    const some = options.filter((one) => one.verdict === verdict);
    return some.length === 0 ? [] : ['#', `# ${heading}:`, ...some.map((one) => `#   ${optionLine(one)}`)];
  });
  return lines([`# Chart values for the options in ConfigMap ${title}.`, ...comments]) + writeYaml(values);
}

export function optionLine({ option, message, protectionMissing }: OptionVerdict): string {
  // helm reads NEL and the Unicode separators as line breaks, which would end a comment.
  return `${protectionMissing ? 'PROTECTION NOT CARRIED OVER: ' : ''}${option}: ${message}`.replaceAll(
    /[\s\u0085]+/g,
    ' ',
  );
}
