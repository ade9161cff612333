// `accessLog` of an HTTPServer and of its paths, and the annotations of an Ingress that mean the same. They select and
// shape lines. Where lines go is a setting of the proxy, so that no tenant chooses a file or a collector.

import { z } from 'zod';
import {
  type AccessLogContent,
  accessLogLimits,
  fieldListForm,
  fieldNameForm,
  isFieldName,
  parseFieldList,
  parseSampleRate,
  parseStatusRange,
  parseStatusRanges,
  sampleRateForm,
  statusRangeForm,
  templateFault,
} from '#proxy/common/contract/units/access-log.ts';
import { durationField, durationMs, parseDuration } from '#proxy/common/primitives/schema/duration.ts';
import { flag, list, map, text } from '#proxy/common/primitives/schema/fields.ts';
import { lacks, variable } from '#proxy/common/primitives/schema/syntax.ts';
import type { FieldPath, Finding } from '../validation/finding.ts';
import { syntaxComplaint } from '../validation/field-warnings.ts';

export const logSyntax = lacks(
  [variable, /%[A-Z_]{3,60}(?:\([^()]{0,120}\))?%/],
  'is logged as it is; write a variable such as `{{Method}}`',
);

export const accessLogSchema = z.strictObject({
  enabled: flag('`false` leaves all requests out of the access log. Metrics still count them.').optional(),
  sampleRate: z
    .number()
    .min(0)
    .max(1)
    .meta({ description: 'Fraction of the requests to log, from 0 to 1.' })
    .optional(),
  keepStatuses: list(
    z
      .union([z.int(), z.string().max(16)], { error: statusRangeForm })
      .refine((entry) => parseStatusRange(String(entry)) !== null, { error: statusRangeForm })
      .meta({ description: 'A status, class or range: `429`, `5xx`, `400-404`.', 'x-kubernetes-int-or-string': true }),
    32,
    'Statuses to log whatever the sample rate: `429`, `5xx`, `400-404`.',
  ).optional(),
  keepSlowerThan: durationField('Slower requests are logged whatever the sample rate. `0s` disables it.').optional(),
  fields: map(
    text('Text with variables such as `{{ReqHeader.X-Tenant}}`.', accessLogLimits.fieldTemplate),
    accessLogLimits.fields,
    'More fields for JSON lines and OTLP records, where they are named `easegress.field.NAME`.',
  )
    .optional()
    .meta(logSyntax),
});

interface Logged {
  readonly accessLog?: z.infer<typeof accessLogSchema> | undefined;
  readonly accessLogFormat?: string | undefined;
}

/** Spread the result into the content of a unit. It is empty if nothing is set, so that the hash stays the same. */
export function accessLogOf({ accessLog, accessLogFormat = '' }: Logged): { accessLog?: AccessLogContent } {
  if (accessLog === undefined && accessLogFormat === '') return {};
  const { enabled, sampleRate, keepStatuses, keepSlowerThan, fields } = accessLog ?? {};
  const content: AccessLogContent = {};
  if (enabled !== undefined) content.enabled = enabled;
  if (sampleRate !== undefined) content.sampleRate = sampleRate;
  if (keepStatuses !== undefined)
    content.keepStatuses = keepStatuses.flatMap((entry) => parseStatusRange(String(entry)) ?? []);
  if (keepSlowerThan !== undefined) content.keepSlowerThan = durationMs(keepSlowerThan);
  if (accessLogFormat !== '') content.format = accessLogFormat;
  if (fields !== undefined) {
    content.fields = Object.fromEntries(Object.entries(fields).filter(([name]) => isFieldName(name)));
  }
  return { accessLog: content };
}

/** A mistake in a template is only a warning: a log line is no reason to refuse requests. */
export function accessLogFindings(server: Logged & { readonly rules: readonly { paths: readonly Logged[] }[] }) {
  const found = findingsAt(server, ['spec']);
  for (const [r, { paths }] of server.rules.entries()) {
    for (const [p, path] of paths.entries()) {
      if (path.accessLog === undefined && path.accessLogFormat === undefined) continue;
      found.push(...findingsAt(path, ['spec', 'rules', r, 'paths', p]));
    }
  }
  return found;
}

function findingsAt({ accessLog, accessLogFormat = '' }: Logged, at: FieldPath): Finding[] {
  const faults = Object.entries(accessLog?.fields ?? {}).map(([name, template]) => ({
    path: [...at, 'accessLog', 'fields', name],
    message: isFieldName(name) ? templateFault(template) : `the field is left out; expected ${fieldNameForm}`,
  }));
  return [{ path: [...at, 'accessLogFormat'], message: templateFault(accessLogFormat) }, ...faults].flatMap(
    ({ path, message }): Finding[] => (message === null ? [] : [{ code: 'AccessLogSettingIgnored', path, message }]),
  );
}

interface AnnotationVerdict {
  readonly settings: { readonly accessLog?: AccessLogContent };
  readonly but?: { readonly code: Finding['code']; readonly why: string };
}

/** By name without the prefix. An invalid value is ignored with a warning, and the Ingress is served. */
export const accessLogAnnotations: Readonly<Record<string, (value: string) => AnnotationVerdict>> = {
  'access-log': annotation('`"true"` or `"false"`', (value) =>
    /^(true|false)$/i.test(value) ? { enabled: value.toLowerCase() === 'true' } : null,
  ),
  'access-log-sample-rate': annotation(sampleRateForm, (value) => {
    const sampleRate = parseSampleRate(value);
    return sampleRate === null ? null : { sampleRate };
  }),
  'access-log-keep-statuses': annotation(`\`none\`, or a list in which each entry is ${statusRangeForm}`, (value) => {
    const keepStatuses = parseStatusRanges(value);
    return keepStatuses === null ? null : { keepStatuses };
  }),
  'access-log-keep-slower-than': annotation('a duration such as `500ms`', (value) => {
    const keepSlowerThan = parseDuration(value) ?? -1;
    return keepSlowerThan < 0 ? null : { keepSlowerThan };
  }),
  'access-log-format': annotation(`at most ${accessLogLimits.template} characters`, (format) => ({ format })),
  'access-log-fields': annotation(fieldListForm, (value) => {
    const fields = parseFieldList(value);
    return fields === null ? null : { fields };
  }),
};

function annotation(expected: string, read: (value: string) => AccessLogContent | null) {
  return (value: string): AnnotationVerdict => {
    const code = 'AccessLogSettingIgnored';
    const accessLog = value.length > accessLogLimits.template ? null : read(value.trim());
    if (accessLog === null) {
      const why = `is ${JSON.stringify(value.slice(0, 80))} and has no effect; expected ${expected}`;
      return { settings: {}, but: { code, why } };
    }
    const templates = [accessLog.format ?? '', ...Object.values(accessLog.fields ?? {})];
    const fault = templates.map(templateFault).find((each) => each !== null);
    const settings = { accessLog };
    return fault === undefined
      ? { settings, ...syntaxComplaint(logSyntax, value) }
      : { settings, but: { code, why: `has a mistake: ${fault}` } };
  };
}
