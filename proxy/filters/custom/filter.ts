// Custom: runs a user's filter (public-types.ts) in the data thread, like the built-in ones. Its errors are reported with
// their file and line.

import path from 'node:path';
import { type Bundle, isBundle, unpack } from '#proxy/common/contract/bundled-code.ts';
import { durationMs } from '#proxy/common/primitives/schema/duration.ts';
import { isElsewhere, sourceId, type SourcedText } from '#proxy/common/primitives/schema/sourced-text.ts';
import { fileText } from '#proxy/common/primitives/text/file-text.ts';
import { maxPreparationMs, TransientBuildError } from '#proxy/pipeline/assembly/build-error.ts';
import { type FilterScope, defineFilter } from '#proxy/pipeline/filter.ts';
import { RareWarning } from '#proxy/pipeline/rare-warning.ts';
import { createFilter, isSecret, type OwnDefinition, readDefinition } from './definition.ts';
import { CustomInstance } from './instance.ts';
import { loadModule, moduleUrl } from './load-module.ts';
import { placedError, traceFetch } from './module-errors.ts';
import { unhandledRejection, useModule } from './modules-in-use.ts';
import type { Filter } from './public-types.ts';
import { customSchema, moduleName, moduleSource } from './schema.ts';

export const custom = defineFilter({
  schema: customSchema,
  async create(spec, scope) {
    const source = { valueFrom: moduleSource(spec.module) };
    const bytes = scope.bytes(source);
    const { code, placeOf }: Bundle = isBundle(bytes) ? unpack(bytes) : { code: fileText(bytes, 'the module') };
    const name = moduleName(spec.module);
    // A module from a ConfigMap has no file, and finds packages from the working directory.
    const file = scope.fileOf(source) || path.resolve(name.replaceAll('/', '_'));
    const module = { name, file, placeOf };
    let secrets: Readonly<Record<string, string>> = {};
    const placed = (error: unknown, prefix = ''): Error => placedError(error, module, Object.values(secrets), prefix);
    // The module is registered before its `create` runs, because `create` may start promises whose errors contain secrets.
    const url = moduleUrl({ file, text: code });
    const endUse = useModule({ module, url, scope, secrets: () => Object.values(secrets), warn: threadWarning(scope) });
    // Without this timer, a `create` that never settles would leave one registration behind for each attempt.
    const keepUse = scope.timer(maxPreparationMs * 6, endUse);
    traceFetch();
    let hasCreateFailed = false;
    try {
      const definition = readDefinition(await loadModule({ file, text: code }));
      const given = secretFields(definition, spec.spec);
      const closed = closedForMissingSecret(given, scope);
      if (closed === null)
        secrets = Object.fromEntries(given.map(([field, value]) => [field, secretText(scope, value)]));
      const values = { ...spec.spec, ...secrets };
      const own = closed ?? (await createFilter(definition, values, scope, () => (hasCreateFailed = true)));
      return new CustomInstance(own, {
        scope,
        timeoutMs: durationMs(spec.timeout),
        results: definition.results ?? [],
        code,
        placed,
        disposing: (outcome) =>
          outcome.catch((error: unknown) => scope.trouble(name, '`dispose` failed')(placed(error))).finally(endUse),
      });
    } catch (error) {
      endUse();
      // A failed `create` is retried, because it may depend on a server that is down. Only an edit can fix other errors.
      throw hasCreateFailed ? new TransientBuildError(placed(error).message) : placed(error);
    } finally {
      keepUse();
    }
  },
});

function threadWarning(scope: FilterScope): (error: Error) => void {
  const thread = scope.thread();
  const warning = thread.once('unhandled rejections', ({ deps }) => new RareWarning({}, deps.warn));
  return (error) => warning.report(unhandledRejection, error, thread.deps.now());
}

type SecretField = readonly [name: string, value: SourcedText];

/** Returns the given fields that have `secret: true`. Only these fields have `valueFrom` resolved. */
function secretFields({ spec: fields = {} }: OwnDefinition, given: Readonly<Record<string, unknown>>): SecretField[] {
  return Object.entries(fields).flatMap(([name, field]) => {
    const value = given[name];
    return isSecret(field) && (typeof value === 'string' || isElsewhere(value)) ? [[name, value] as const] : [];
  });
}

/**
 * Returns a filter that fails every request if the source of a secret field is missing, and otherwise null. Refusing the
 * build instead would keep the previous version in use, with the text of a deleted Secret.
 */
function closedForMissingSecret(fields: readonly SecretField[], scope: FilterScope): Filter | null {
  const missing = fields.find(([, value]) => isElsewhere(value) && !scope.hasValue(value.valueFrom));
  if (missing === undefined) return null;
  return {
    handle() {
      throw new Error(`the \`valueFrom\` of \`spec.${missing[0]}\` cannot be read; see the warnings of the pipeline`);
    },
  };
}

/** Trims a source's text, because editors and `echo` add a line break. Refuses an empty key, with which anybody could sign. */
function secretText(scope: FilterScope, value: SourcedText): string {
  if (typeof value === 'string') return value;
  const text = scope.value(value).trim();
  if (text === '') throw new Error(`${sourceId(value.valueFrom)} is empty; store the value there`);
  return text;
}
