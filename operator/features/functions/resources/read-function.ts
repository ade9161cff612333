// Reads a FunctionSpec. An error in its code only keeps it from getting a new revision, so the previous one keeps serving.
// After any other error its route stays in the table and answers 503, so that no other object gets its requests.

import { parseDuration } from '#proxy/common/primitives/schema/duration.ts';
import { scheduleFault } from './cron-schedule.ts';
import { withCounterpart } from './easegress-function.ts';
import { isError, type FieldPath, type Finding, type Reading } from '#operator/resources/validation/finding.ts';
import { codeFault } from './code.ts';
import { inlineSource, type ReadSource } from './source.ts';
import { functionSpecSchema, routeSchema, type FunctionFields, type FunctionSpec } from './spec.ts';
import { containerFields, functionRuntimes, templateSchema, type FunctionTemplate } from './template.ts';
import { readFields } from '#operator/resources/validation/read-fields.ts';

type Configured = Readonly<Record<string, unknown>>;

export function readFunction(raw: Configured, name: string): Reading<FunctionSpec> {
  const { value, cleaned, findings: found } = readFields(functionSpecSchema, raw, { at: ['spec'] });
  const findings = found.map(withCounterpart);
  // The input is a mapping, so the cleaned value is one too.
  const configured = cleaned as Configured;
  if (value === null) return { value: closedFunction(configured), findings };
  const all = [
    ...findings,
    ...[nameRules, runtimeRules, envRules, scaleRules, callRules, switchRules, trafficRules].flatMap((rules) => [
      ...rules(value, { configured, name }),
    ]),
  ];
  const code = value.runtime === 'inline' ? value.source?.inline : undefined;
  const fault = code === undefined ? '' : codeFault(code);
  const broken: Finding[] =
    fault === '' ? [] : [{ code: 'InvalidSource', path: ['spec', 'source', 'inline'], message: fault }];
  return { value: { ...value, refused: all.some(isError) }, findings: [...all, ...broken] };
}

/** The desired revision, or null if it has an error. `referenced` is the code of its ConfigMap or file. */
export function templateOf(spec: FunctionSpec, referenced: ReadSource = ''): FunctionTemplate | null {
  if (spec.refused) return null;
  if (spec.runtime !== 'inline') return templateSchema.parse(spec);
  const source = spec.source?.inline === undefined ? referenced : inlineSource(spec.source.inline);
  return typeof source === 'string' ? null : (templateSchema.safeParse({ ...spec, source }).data ?? null);
}

/** Keeps the valid hosts and the path. Null if it is unclear which requests the function was meant to get. */
function closedFunction({ className, runtime, route = {} }: Configured): FunctionSpec | null {
  if (typeof route !== 'object' || route === null) return null;
  const { hosts = [], path, pathType, visibility }: Configured = { ...route };
  const { shape } = routeSchema;
  const listed: readonly unknown[] = Array.isArray(hosts) ? hosts : [hosts];
  const valid = listed.filter((host) => shape.hosts.safeParse([host]).success).slice(0, 32);
  if (valid.length === 0 && listed.length > 0) return null;
  const { data } = functionSpecSchema.safeParse({
    className,
    runtime: functionRuntimes.find((each) => each === runtime) ?? 'inline',
    route: {
      hosts: valid,
      path,
      pathType: shape.pathType.safeParse(pathType).data,
      visibility: shape.visibility.safeParse(visibility).data ?? 'cluster',
    },
  });
  return data === undefined ? null : { ...data, refused: true };
}

interface Around {
  /** The fields as written, without defaults. */
  readonly configured: Configured;
  readonly name: string;
}

function invalid(path: FieldPath, message: string): Finding {
  return { code: 'InvalidField', path: ['spec', ...path], message };
}

function ignored(path: FieldPath, why: string, remedy = 'remove it'): Finding {
  return {
    code: 'FunctionFieldIgnored',
    path: ['spec', ...path],
    message: `\`${path.at(-1)}\` has no effect ${why}; ${remedy}`,
  };
}

/** A revision is named `<function>-00001`, and so is its Service, whose name is a DNS label. */
function* nameRules({ runtime }: FunctionFields, { name }: Around): Generator<Finding> {
  const isLabel = runtime === 'inline' ? /^[\w.-]+$/.test(name) : /^[a-z][a-z\d-]*$/.test(name);
  if (isLabel && name.length <= 57) return;
  const allowed =
    runtime === 'inline'
      ? 'ASCII letters, digits, `-`, `_` and `.`'
      : 'lower-case letters, digits and `-`, starting with a letter';
  const message = `the name is ${JSON.stringify(name.slice(0, 80))}; expected at most 57 ${allowed}, because revisions are named after it`;
  yield { code: 'InvalidName', path: ['metadata', 'name'], message };
}

function* runtimeRules(spec: FunctionFields, { configured }: Around): Generator<Finding> {
  const { runtime, source, image, resources } = spec;
  const why = `with \`runtime: ${runtime}\``;
  if (runtime !== 'knative' && configured['knative'] !== undefined) yield ignored(['knative'], why);
  if (runtime === 'inline') {
    if (Object.keys(source ?? {}).length !== 1) {
      yield invalid(
        ['source'],
        'an inline function needs its code in `source.inline`, `source.file` or `source.configMapRef`; set one of them',
      );
    }
    for (const field of Object.keys(containerFields)) if (configured[field] !== undefined) yield ignored([field], why);
    if (resources.requests !== undefined) yield ignored(['resources', 'requests'], why);
    for (const limit of Object.keys(resources.limits ?? {})) {
      if (limit !== 'memory') yield ignored(['resources', 'limits', limit], why);
    }
    return;
  }
  if (image === undefined) yield invalid(['image'], `\`image\` is missing; \`runtime: ${runtime}\` needs one`);
  if (source !== undefined) yield ignored(['source'], why);
  if (spec.destinations.length > 0) yield ignored(['destinations'], why, 'restrict its Pods with a NetworkPolicy');
  if (spec.invoke === 'cloudevent' && spec.triggers.length === 0) {
    yield ignored(['invoke'], `${why} and no cron trigger`, 'remove it; the container gets events as they were sent');
  }
  for (const [index, volume] of spec.volumes.entries()) {
    if (Object.keys(volume).length === 2) continue;
    yield invalid(
      ['volumes', index],
      'set exactly one of `configMap`, `secret`, `emptyDir`, `downwardAPI`, `projected` and `persistentVolumeClaim`',
    );
  }
  for (const [index, { name }] of spec.volumeMounts.entries()) {
    if (spec.volumes.some((volume) => volume.name === name)) continue;
    yield invalid(
      ['volumeMounts', index, 'name'],
      `there is no volume ${JSON.stringify(name)}; add it to \`volumes\` or correct the name`,
    );
  }
}

function* envRules({ runtime, env, envFrom }: FunctionFields): Generator<Finding> {
  for (const [index, { value, valueFrom }] of env.entries()) {
    if (valueFrom === undefined) continue;
    if (value !== undefined) yield invalid(['env', index], 'both `value` and `valueFrom` are set; remove one of them');
    if (Object.keys(valueFrom).length !== 1 || (runtime === 'inline' && valueFrom.fieldRef !== undefined)) {
      const choices =
        runtime === 'inline'
          ? '`secretKeyRef` and `configMapKeyRef`'
          : '`secretKeyRef`, `configMapKeyRef` and `fieldRef`';
      yield invalid(['env', index, 'valueFrom'], `set exactly one of ${choices}`);
    }
  }
  for (const [index, { secretRef, configMapRef }] of envFrom.entries()) {
    if ((secretRef === undefined) === (configMapRef === undefined))
      yield invalid(['envFrom', index], 'set exactly one of `secretRef` and `configMapRef`');
  }
}

function* scaleRules({ runtime, scale, resources }: FunctionFields, { configured }: Around): Generator<Finding> {
  const { min, max, metric } = scale;
  const wrong = (field: string, message: string): Finding => ({
    code: 'InvalidScale',
    path: ['spec', 'scale', field],
    message,
  });
  if (max !== 0 && min > max)
    yield wrong('min', `\`min\` is ${min}, but \`max\` is ${max}; lower \`min\` or raise \`max\``);
  if (metric === 'cpu' && runtime === 'inline') {
    yield wrong('metric', 'inline functions cannot be scaled by `cpu`; use `concurrency` or `rps`');
  } else if (metric === 'cpu' && min === 0) {
    yield wrong('min', '`min` is 0, but without an instance there is no CPU use to scale by; set `min: 1`');
  } else if (metric === 'cpu' && (resources.requests?.['cpu'] ?? resources.limits?.['cpu']) === undefined) {
    yield wrong('metric', 'CPU use is measured as a share of `resources.requests.cpu`, which is missing; set it');
  }
  for (const field of Object.keys(configured['scale'] ?? {})) {
    if (metric === 'cpu' && field === 'idleTimeout') yield ignored(['scale', field], 'with `metric: cpu`');
    if (runtime === 'inline' && (field === 'window' || field === 'initial'))
      yield ignored(['scale', field], 'with `runtime: inline`');
  }
}

const maxCallMs = 15 * 60_000;

function* callRules(spec: FunctionFields, { configured }: Around): Generator<Finding> {
  const timeout = parseDuration(spec.timeout) ?? 0;
  if (timeout === 0 || timeout > maxCallMs) {
    yield invalid(
      ['timeout'],
      `\`timeout\` is ${JSON.stringify(spec.timeout)}; expected more than \`0s\` and at most \`15m\``,
    );
  }
  const { hosts, tls, visibility } = spec.route;
  if (tls !== undefined && (hosts.length === 0 || visibility !== 'public')) {
    yield invalid(['route', 'tls'], 'a certificate needs a public route with `hosts`; set them, or remove `tls`');
  }
  for (const field of visibility === 'none' ? Object.keys(configured['route'] ?? {}) : []) {
    const why = 'with `visibility: none`';
    if (field === 'pipelineRef')
      yield invalid(
        ['route', field],
        `\`pipelineRef\` does not run ${why}; put its filters into the pipelines that call the function`,
      );
    else if (field !== 'visibility') yield ignored(['route', field], why);
  }
  for (const [index, { cron, cloudEvents }] of spec.triggers.entries()) {
    const fault = cron === undefined ? null : scheduleFault(cron.schedule, cron.timezone);
    if (fault !== null) yield invalid(['triggers', index, 'cron'], fault);
    if (cron !== undefined && visibility === 'none') {
      yield invalid(
        ['triggers', index, 'cron'],
        'a schedule calls the route of the function, so it needs one; remove `route`, so that only the operator can call it',
      );
    }
    if ((cron === undefined) === (cloudEvents === undefined)) {
      yield invalid(['triggers', index], 'set exactly one of `cron` and `cloudEvents`');
    } else if (cloudEvents !== undefined && (spec.runtime !== 'inline' || spec.invoke !== 'cloudevent')) {
      yield invalid(
        ['triggers', index, 'cloudEvents'],
        'events are only filtered with `runtime: inline` and `invoke: cloudevent`; set both, or filter them in the function',
      );
    }
  }
}

/** Checks the settings of features that are off by default. They may stay if the feature is explicitly disabled. */
function* switchRules(_: FunctionFields, { configured }: Around): Generator<Finding> {
  for (const [group, toggle, remedy] of [
    ['async', 'enabled', 'add `enabled: true`'],
    ['retry', 'maxAttempts', 'add `maxAttempts: 2` or more'],
  ] as const) {
    const fields = Object.keys(configured[group] ?? {});
    if (fields.includes(toggle)) continue;
    for (const field of fields) yield ignored([group, field], `without \`${toggle}\``, remedy);
  }
}

function* trafficRules({ traffic }: FunctionFields, { name }: Around): Generator<Finding> {
  const sum = traffic.reduce((all, { percent }) => all + percent, 0);
  if (traffic.length > 0 && sum !== 100)
    yield invalid(['traffic'], `the values of \`percent\` add up to ${sum}; expected 100`);
  for (const [index, { revision, latest, tag }] of traffic.entries()) {
    if ((revision !== undefined) === latest) {
      yield invalid(['traffic', index], 'set either `revision` or `latest: true`');
    } else if (revision !== undefined && revision.replace(/-\d{5,}$/, '-') !== `${name}-`) {
      yield invalid(
        ['traffic', index, 'revision'],
        `\`revision\` is ${JSON.stringify(revision.slice(0, 80))}; expected a name such as \`${name}-00001\``,
      );
    }
    if (tag !== undefined && traffic.findIndex((other) => other.tag === tag) < index) {
      yield invalid(['traffic', index, 'tag'], `an earlier entry also has the tag ${tag}; rename one of them`);
    }
  }
}
