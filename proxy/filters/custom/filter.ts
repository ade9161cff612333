// Custom: runs a user's filter (public-types.ts) in the data thread, like the built-in ones. Its errors are reported with
// their file and line.

import path from 'node:path';
import { type Bundle, isBundle, unpack } from '#proxy/common/contract/bundled-code.ts';
import { messageOf } from '#proxy/common/primitives/errors.ts';
import { durationMs } from '#proxy/common/primitives/schema/duration.ts';
import { type FilterInstance, type FilterScope, defineFilter } from '#proxy/pipeline/filter.ts';
import { fileText } from '#proxy/common/primitives/text/file-text.ts';
import { claimRejections } from '#proxy/common/process/contain.ts';
import { withoutValue } from '#proxy/common/primitives/schema/redact.ts';
import { isElsewhere, sourceId, type SourcedText } from '#proxy/common/primitives/schema/sourced-text.ts';
import {
  createFilter,
  forgottenReturn,
  isSecret,
  type OwnDefinition,
  readDefinition,
  readResult,
} from './definition.ts';
import { framesOf, importedPlaceOf, isOfModule, loadModule } from './load-module.ts';
import { OwnContext } from './own-context.ts';
import type { Filter } from './public-types.ts';
import { type CustomSpec, customSchema, moduleName, moduleSource } from './schema.ts';

export const custom = defineFilter({
  schema: customSchema,
  async create(spec, scope) {
    const source = { valueFrom: moduleSource(spec.module) };
    const bytes = scope.bytes(source);
    const { code: text, placeOf }: Bundle = isBundle(bytes) ? unpack(bytes) : { code: fileText(bytes) };
    const name = moduleName(spec.module);
    // A module from a ConfigMap has no file, and finds packages from the working directory.
    const file = scope.fileOf(source) || path.resolve(name.replaceAll('/', '_'));
    let secrets: Readonly<Record<string, string>> = {};
    const placed = (error: unknown): Error => withPlace(error, { name, file, placeOf }, Object.values(secrets));
    const trouble = scope.trouble(name, 'a promise of a filter was rejected, and nothing handled it');
    // Reports begin before the module's `create`, which may already start promises with its secrets.
    const endReports = reportRejections({
      file,
      secrets: () => Object.values(secrets),
      report: (error, allSecrets) => trouble(withPlace(error, { name, file, placeOf }, allSecrets)),
    });
    try {
      const definition = readDefinition(await loadModule({ file, text }));
      const { results = [] } = definition;
      const given = secretFields(definition, spec.spec);
      const closed = closedForMissingSecret(given, scope);
      if (closed === null)
        secrets = Object.fromEntries(given.map(([field, value]) => [field, secretText(scope, value)]));
      const own = closed ?? (await createFilter(definition, { ...spec.spec, ...secrets }, scope));
      return new CustomInstance(own, { spec, scope, endReports, placed, results, readsBodies: bodyCall.test(text) });
    } catch (error) {
      endReports();
      throw placed(error);
    }
  },
});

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
  const text = fileText(scope.bytes(value)).trim();
  if (text === '') throw new Error(`${sourceId(value.valueFrom)} is empty; store the value there`);
  return text;
}

/** What a module does is only known when it runs, which is too late to ask the server for a whole response. */
const bodyCall = /\.(?:text|bytes)\(\)/;

interface CustomFilterContext {
  readonly spec: CustomSpec;
  readonly scope: FilterScope;
  readonly endReports: () => void;
  readonly placed: (error: unknown) => Error;
  readonly results: readonly string[];
  readonly readsBodies: boolean;
}

class CustomInstance implements FilterInstance {
  readonly results: readonly string[];
  private readonly own: Filter;
  private readonly scope: FilterScope;
  private readonly module: string;
  private readonly placed: (error: unknown) => Error;
  private readonly timeoutMs: number;
  private readonly readsBodies: boolean;
  private readonly endReports: () => void;
  private readonly warn: (error: unknown) => void;

  constructor(own: Filter, { spec, scope, endReports, placed, results, readsBodies }: CustomFilterContext) {
    this.readsBodies = readsBodies;
    this.own = own;
    this.scope = scope;
    this.module = moduleName(spec.module);
    this.placed = placed;
    this.timeoutMs = durationMs(spec.timeout);
    this.endReports = endReports;
    this.warn = scope.trouble(this.module, 'a custom filter has a bug');
    this.results = [...customSchema.results, ...results];
  }

  readsResponse(namespace: string, own: string): boolean {
    return this.readsBodies && namespace === own;
  }

  handle(ctx: Parameters<FilterInstance['handle']>[0]): string | Promise<string> {
    const { request, namespace } = ctx;
    if (request === null) throw new Error(`there is no request in namespace ${namespace}`);
    try {
      const own = new OwnContext(ctx, request, this.placedHook);
      const result = this.own.handle(own);
      return result instanceof Promise ? this.inTime(result, own) : this.checked(result, own);
    } catch (error) {
      throw this.placed(error);
    }
  }

  /** Response hooks run after the filter has returned, so the pipeline does not add its name to their errors. */
  private readonly placedHook = (error: unknown): Error => {
    const { message, cause } = this.placed(error);
    return new Error(`filter ${this.scope.name}: ${message}`, { cause });
  };

  /** Runs while a change is committed. An error here would crash the thread, and again with every later version. */
  dispose(): void {
    this.endReports();
    const report = (error: unknown): void => this.scope.trouble(this.module, '`dispose` failed')(this.placed(error));
    try {
      Promise.resolve(this.own.dispose?.()).catch(report);
    } catch (error) {
      report(error);
    }
  }

  private async inTime(promise: Promise<string | void>, own: OwnContext): Promise<string> {
    const { promise: late, reject } = Promise.withResolvers<never>();
    const cancel = this.scope.timer(this.timeoutMs, () =>
      reject(new Error(`\`handle\` has not finished within ${this.timeoutMs / 1000} s`)),
    );
    try {
      return this.checked(await Promise.race([promise, late]), own);
    } catch (error) {
      throw this.placed(error);
    } finally {
      cancel();
    }
  }

  private checked(result: unknown, own: OwnContext): string {
    if (result === undefined && own.hasResponded) this.warn(forgottenReturn);
    return readResult(result, this.results);
  }
}

interface LoadedModule {
  readonly name: string;
  readonly file: string;
  readonly placeOf: Bundle['placeOf'];
}

/** Returns the error annotated with the file and line where it was thrown, and without the filter's secrets. */
function withPlace(error: unknown, { name, file, placeOf }: LoadedModule, secrets: readonly string[]): Error {
  const frames = framesOf(error, file);
  const place = placeOf === undefined ? frames[0] && { file: name, line: frames[0][0] } : placeOf(frames);
  const message = secrets.reduce(withoutValue, messageOf(error).replaceAll(file, name));
  const parts = [place == null ? name : `${place.file}:${place.line}`, importedPlaceOf(error, file), message];
  // Logging an error also logs its cause, which is not redacted.
  return new Error(parts.filter((part) => part !== '').join(': '), secrets.length === 0 ? { cause: error } : {});
}

// Handles promises that a module does not await, as in `void fetch(url)`. Their rejection is logged for the module,
// and does not count as a bug of the gateway.
interface ModuleInUse {
  readonly file: string;
  readonly secrets: () => readonly string[];
  readonly report: (error: unknown, allSecrets: readonly string[]) => void;
}

const inUse = new Set<ModuleInUse>();

/** The returned function stops the reporting. */
function reportRejections(module: ModuleInUse): () => void {
  claimRejections(reportToModules);
  inUse.add(module);
  return () => void inUse.delete(module);
}

/** Returns false if no module has caused the rejection. */
function reportToModules(reason: unknown): boolean {
  const known = [...inUse].filter(({ file }) => framesOf(reason, file).length > 0);
  // Errors from Node's own functions often lack the caller's stack frame. The caller was one of the modules.
  const blamed = known.length === 0 && hasNoFile(reason) ? [...inUse] : known;
  // Any of the blamed filters may have caused the rejection, so each report must hide the secrets of all of them.
  const allSecrets = [...new Set(blamed.flatMap(({ secrets }) => secrets()))];
  for (const { report } of blamed) report(reason, allSecrets);
  return blamed.length > 0 || isOfModule(reason);
}

function hasNoFile(reason: unknown): boolean {
  return !(reason instanceof Error) || !/^\s+at .*(?:file:\/\/|\(\/|at \/|\\)/m.test(reason.stack ?? '');
}
