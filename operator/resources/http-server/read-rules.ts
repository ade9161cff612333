// Reads the fields of an HTTPServer rule by rule. A server can have hundreds of rules with thousands of paths, but an edit
// usually changes one of them. Results are therefore cached by the raw rule object, which compile keeps if the rule has not
// changed. They only depend on that rule. read-http-server.ts decides which parts are refused.

import { checkPool } from '#proxy/filters/schemas.ts';
import { z } from 'zod';
import { list } from '#proxy/common/primitives/schema/fields.ts';
import { splitPath, type FieldPath, type Finding } from '../validation/finding.ts';
import {
  httpServerSchema,
  maxRules,
  ruleSchema,
  type HttpServerFields,
  type RuleFields,
  type RuleSpec,
} from './http-server.ts';
import { readFields, type Read } from '../validation/read-fields.ts';
import { escapePath } from '#proxy/common/primitives/paths/request-path.ts';

const at: FieldPath = ['spec'];
const shellSchema = httpServerSchema.extend({
  rules: list(z.unknown(), maxRules, '').meta({ protects: true }).default([]),
});

/** Equivalent to validating the whole object with its schema, except for the order of findings. */
export function readServerFields(raw: Readonly<Record<string, unknown>>): Read<HttpServerFields> {
  const shell = readFields(shellSchema, raw, { at, root: httpServerSchema });
  const configured = (shell.cleaned as { readonly rules?: unknown }).rules;
  if (!Array.isArray(configured)) {
    const value = shell.value === null ? null : { ...shell.value, rules: [] };
    return { ...shell, value };
  }
  const readings = configured.map(readRule);
  const rules = readings.flatMap(({ value }) => (value === null ? [] : [value]));
  return {
    value: shell.value === null || rules.length < readings.length ? null : { ...shell.value, rules },
    cleaned: { ...(shell.cleaned as object), rules: readings.map(({ cleaned }) => cleaned) },
    findings: [
      ...shell.findings,
      ...readings.flatMap(({ findings }, index) => findings.map((one) => below(one, [...at, 'rules', index]))),
    ],
  };
}

/** Paths of findings are relative to the rule. */
type RuleReading = Read<RuleFields>;

const readings = new WeakMap<object, RuleReading>();

function readRule(raw: unknown, index: number): RuleReading {
  if (typeof raw !== 'object' || raw === null || Array.isArray(raw)) {
    // Not a mapping; the message contains the index.
    const place = ['rules', index];
    const { findings, ...read } = readFields(ruleSchema, raw, { at: place, root: httpServerSchema });
    return { ...read, findings: findings.map((one) => ({ ...one, path: one.path.slice(place.length) })) };
  }
  const known = readings.get(raw);
  if (known !== undefined) return known;
  const reading = readFields(ruleSchema, raw, { at: [], root: httpServerSchema });
  readings.set(raw, reading);
  return reading;
}

/** Checks the combination of fields in each path. Returns findings by path index, relative to the path. */
export function checkPaths(rule: RuleFields): ReadonlyMap<number, readonly Finding[]> {
  const known = checked.get(rule);
  if (known !== undefined) return known;
  const found = new Map<number, readonly Finding[]>();
  for (const [index, path] of rule.paths.entries()) {
    const findings = checkPath(path);
    if (findings.length > 0) found.set(index, findings);
  }
  checked.set(rule, found);
  return found;
}

const checked = new WeakMap<RuleFields, ReadonlyMap<number, readonly Finding[]>>();

/** Converts a rule without refused parts. Returns the same object for the same fields and index. */
export function soundRule(rule: RuleFields, index: number): RuleSpec {
  const known = sound.get(rule);
  if (known?.index === index) return known;
  const spec = {
    ...rule,
    index,
    paths: rule.paths.map((path, p) => ({ ...withStrippedPrefix(path), index: p, refused: false })),
  };
  sound.set(rule, spec);
  return spec;
}

const sound = new WeakMap<RuleFields, RuleSpec>();

/** Spells `stripPrefix` out in the fields that proxies know: `/api` and all below `/api/` are rewritten to `/`. */
export function withStrippedPrefix(path: RuleFields['paths'][number]): RuleFields['paths'][number] {
  const bare = path.pathPrefix.replace(/\/$/, '');
  if (path.stripPrefix !== true || bare === '' || path.path !== '') return path;
  // In `setHeaders`, a dollar sign starts a variable.
  const setHeaders = { 'X-Forwarded-Prefix': escapePath(bare).replaceAll('$', '%24'), ...path.setHeaders };
  return {
    ...path,
    path: bare === path.pathPrefix ? bare : '',
    pathPrefix: `${bare}/`,
    rewriteTarget: '/',
    setHeaders,
  };
}

export function below(finding: Finding, place: FieldPath): Finding {
  return { ...finding, path: [...place, ...finding.path] };
}

function checkPath(path: RuleFields['paths'][number]): Finding[] {
  const found: Finding[] = [];
  const pool = path.backendPool;
  if (path.mqttProxy !== undefined) {
    const other = (['backend', 'backendPool', 'meshService'] as const).find((field) => (path[field] ?? '') !== '');
    const message = `the path has both \`mqttProxy\` and \`${other}\`; remove one of them`;
    if (other !== undefined) found.push({ code: 'BackendMissing', path: [], message });
  } else if (path.meshService !== undefined) {
    const message = `the path has both \`meshService\` and \`${pool === undefined ? 'backend' : 'backendPool'}\`; remove one of them`;
    if (path.backend !== '' || pool !== undefined) found.push({ code: 'BackendMissing', path: [], message });
  } else if ((path.backend === '') === (pool === undefined)) {
    const message =
      pool === undefined
        ? 'the path has no backend; set `backend` to the name of a pipeline, or set `backendPool`'
        : `the path has both \`backend\` (${JSON.stringify(path.backend)}) and \`backendPool\`; remove one of them`;
    found.push({ code: 'BackendMissing', path: [], message });
  }
  if (path.rewriteTarget !== '' && path.path === '' && path.pathPrefix === '' && path.pathRegexp === '') {
    const message = '`rewriteTarget` has nothing to replace; set `path`, `pathPrefix` or `pathRegexp` as well';
    found.push({ code: 'InvalidField', path: ['rewriteTarget'], message });
  }
  if (
    path.stripPrefix === true &&
    (path.pathPrefix === '' || path.path + path.pathRegexp + path.rewriteTarget !== '')
  ) {
    const message =
      '`stripPrefix` needs `pathPrefix`, without `path`, `pathRegexp` and `rewriteTarget`; use `rewriteTarget` alone for other rewrites';
    found.push({ code: 'InvalidField', path: ['stripPrefix'], message });
  }
  if (pool !== undefined) {
    for (const [inner, message, code] of checkPool(pool, 'backendPool')) {
      found.push({ code, path: splitPath(inner), message });
    }
    if (pool.filter !== undefined) {
      const message = '`backendPool` is the only pool of its path, so it cannot have a `filter`; remove it';
      found.push({ code: 'InvalidPool', path: ['backendPool', 'filter'], message });
    }
  }
  return found;
}
