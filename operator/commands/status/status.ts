// `easegress status`: accepted objects, unresolved references, what runs where, and which proxies lag and why. Exits
// with 1 if any object is not served as specified, or if the control plane is stale.

import { intendedReasons } from '#operator/control/status/conditions.ts';
import { overloadKind, type StatesPage } from '#proxy/common/contract/reports/live-state.ts';
import { SettingsError } from '#proxy/common/process/flags.ts';
import { commandFields, readArguments } from '../input/arguments.ts';
import { checkInput, type CheckResult } from '../input/check-input.ts';
import { type ObjectRow, rowsOfCluster, rowsOfFiles, rowsOfOperator } from './object-rows.ts';
import { aligned, asNotes, lines, printed, reportUnread } from '../print.ts';
import { debugAddresses, type OperatorPages, readOperator, readStates } from '../input/read-debug.ts';
import { readInput } from '../input/read-input.ts';
import { recentRestarts } from '../input/restarts.ts';
import { asksForNothing } from '#proxy/common/contract/diagnostics/nginx.ts';
import { labelByName } from '#operator/admin/traffic/unit-labels.ts';
import { stateLines } from '#operator/admin/explain/state-lines.ts';
import type { Terminal } from '../terminal.ts';
import { meshRows, meshTable } from './mesh-rows.ts';
import { controlPlaneTrouble, troubleLines } from '../input/control-plane.ts';

export const statusFields = {
  ...commandFields,
  debug: debugAddresses.describe(
    'debug addresses of operators such as 127.0.0.1:9092, comma-separated, to show what each proxy runs',
  ),
};

interface ProxyRow {
  readonly proxy: string;
  readonly identity: string;
  readonly build: string;
  readonly operator: string;
  readonly version: string;
  readonly state: 'current' | 'behind' | 'quarantined';
  /** Requests in the last minute, by listener; null if unknown. */
  readonly requests: Readonly<Record<string, number>> | null;
  /** Rejected units, with the reasons and the objects that each unit came from. */
  readonly rejected: readonly {
    readonly unit: string;
    readonly objects: string;
    readonly reasons: readonly string[];
  }[];
}

export async function statusCommand(argv: readonly string[], terminal: Terminal): Promise<number> {
  const asked = readArguments(statusFields, argv, terminal);
  const { debug, output } = asked.settings;
  const operators = await Promise.all(debug.map(readOperator));
  if (asked.files.length > 0 && operators.length > 0) {
    throw new SettingsError('--debug shows the objects of a running operator; omit either -f or --debug');
  }
  // An operator on a laptop is queried on its own. A cluster is only read if the user names one.
  const alone = operators.length > 0 && !asked.clusterNamed;
  let checked: CheckResult | null = null;
  let objects: ObjectRow[];
  let unread = 0;
  if (alone) {
    objects = operators.slice(0, 1).flatMap(rowsOfOperator);
    const files = operators.flatMap((operator) => operator.files);
    terminal.err(lines(files.map(({ severity, message, code }) => `${severity}: ${message} [${code}]`)));
    unread = files.filter(({ severity }) => severity === 'error').length;
  } else {
    const input = await readInput(asked, terminal);
    unread = reportUnread(input, terminal);
    checked = checkInput(input, terminal.now);
    objects = asked.files.length > 0 ? rowsOfFiles(input, checked) : rowsOfCluster(input, checked);
  }
  const cluster = asked.cluster && !alone ? asked.settings : null;
  const controlPlane = await controlPlaneTrouble({ debug, cluster }, terminal);
  const restarts = await recentRestarts(cluster, terminal);
  const proxies = proxyRows(operators, checked);
  const unknown = unknownNote(operators);
  if (unknown !== '') terminal.err(lines([unknown]));
  const live = await readStates(debug, output === 'text' ? 'labels' : 'titles');
  terminal.err(lines(asNotes(uncheckedNotes(asked.files.length > 0, operators.length > 0 ? proxies : null, live))));
  const states = live === null ? [] : stateLines(live, terminal.now());
  const overloads = states.splice(0, live?.states.filter(({ kind }) => kind === overloadKind).length ?? 0);
  const mesh = checked === null || asked.files.length > 0 ? [] : meshRows(checked.units);
  const text = (): string =>
    lines(troubleLines(controlPlane)) +
    (restarts.length === 0 ? '' : `${lines(restarts.map((line) => `RESTARTED: ${line}`))}\n`) +
    (overloads.length === 0 ? '' : `${lines(overloads)}\n`) +
    formatStatus(objects, operators.length > 0 ? proxies : null) +
    meshTable(mesh) +
    (states.length === 0 ? '' : `\n${lines(states)}`);
  terminal.out(
    printed(
      output,
      {
        ...(controlPlane.length > 0 && { controlPlane }),
        ...(restarts.length > 0 && { restarts }),
        objects,
        ...(mesh.length > 0 ? { mesh } : {}),
        ...(operators.length > 0 ? { proxies, live } : {}),
      },
      text,
    ),
  );
  return unread + controlPlane.length > 0 || objects.some(isWrong) || proxies.some(isBehind) ? 1 : 0;
}

/** Notes about what `status` has not checked, and what its exit code therefore ignores. `proxies` is null without --debug. */
function uncheckedNotes(fromFiles: boolean, proxies: readonly ProxyRow[] | null, live: StatesPage | null): string[] {
  if (fromFiles) return ['only files were read, so nothing is known about what proxies run'];
  const liveStates = 'live states, such as open circuit breakers or a firewall that skips requests,';
  if (proxies === null) return [`${liveStates} were not read; \`easegress top\` and --debug show them`];
  const [reported, total] = [live?.proxies ?? 0, proxies.filter(({ requests }) => requests !== null).length];
  return reported < total ? [`${liveStates} are known for only ${reported} of ${total} proxies`] : [];
}

function isWrong({ conditions, outdated }: ObjectRow): boolean {
  return outdated || conditions.some(({ status, reason }) => status !== 'True' && !intendedReasons.has(reason));
}

function isBehind({ state, rejected }: ProxyRow): boolean {
  return state !== 'current' || rejected.length > 0;
}

/** Lists each proxy once, preferring its own operator's data to the leader's. */
function proxyRows(operators: readonly OperatorPages[], checked: CheckResult | null): ProxyRow[] {
  const rows = new Map<string, ProxyRow>();
  const rejections = (rejected: Readonly<Record<string, readonly string[]>>): ProxyRow['rejected'] =>
    Object.entries(rejected).map(([unit, reasons]) => ({
      unit,
      objects: objectsOf(unit, checked),
      reasons: [...new Set(reasons)],
    }));
  for (const { others } of operators) {
    for (const { identity: operator, sessions } of others ?? []) {
      for (const { session, proxy: identity, quarantined, behind, rejected } of sessions) {
        const state = quarantined ? 'quarantined' : behind === 0 ? 'current' : 'behind';
        const at = operator.slice(operator.indexOf('@') + 1);
        // A proxy in a Pod identifies itself by the Pod's name.
        const known = {
          proxy: identity.slice(identity.indexOf('/') + 1),
          identity,
          build: '',
          version: '',
          requests: null,
        };
        rows.set(session, { ...known, operator: at, state, rejected: rejections(rejected) });
      }
    }
  }
  for (const { address: operator, sessions, figures } of operators) {
    const answers = new Map(figures.map(({ session, value }) => [session, value?.requests ?? null]));
    for (const { session, proxy, identity, build, version, wanted, quarantined, rejected } of sessions) {
      const state = quarantined ? 'quarantined' : version === wanted ? 'current' : 'behind';
      const requests = answers.get(session) ?? null;
      rows.set(session, { proxy, identity, build, operator, version, state, requests, rejected: rejections(rejected) });
    }
  }
  return [...rows.values()].toSorted((a, b) => (a.proxy < b.proxy ? -1 : 1));
}

/** Only the leader knows the proxies of replicas that were not queried. */
function unknownNote(operators: readonly OperatorPages[]): string {
  const [follower] = operators;
  if (follower === undefined || operators.some(({ leader }) => leader === '')) return '';
  const at = follower.leader.slice(follower.leader.indexOf('@') + 1);
  return `note: only proxies of ${operators.map(({ address }) => address).join(', ')} are shown; the replica at ${at} is the leader and knows all of them`;
}

function objectsOf(unit: string, checked: CheckResult | null): string {
  const origins = checked?.units.get(unit)?.unit.origins ?? [];
  return origins.map(({ kind, namespace, name }) => `${kind} ${namespace}/${name}`).join(', ');
}

function formatStatus(objects: readonly ObjectRow[], proxies: readonly ProxyRow[] | null): string {
  const table =
    objects.length === 0 ? 'no objects that have a status\n' : aligned([objectTitles, ...objects.map(objectCells)]);
  const further = objects.flatMap(furtherLines);
  const said = further.length === 0 ? '' : `\n${lines(further)}`;
  if (proxies === null) return table + said;
  if (proxies.length === 0) return `${table}${said}\nno proxy is connected\n`;
  const rejections = proxies.flatMap(({ proxy, rejected }) =>
    rejected.map(({ unit, objects: of, reasons }) => {
      const whose = of || labelByName(unit);
      return `${proxy} rejects ${whose}: ${reasons.join('; ')}`;
    }),
  );
  return `${table}${said}\n${aligned([proxyTitles, ...proxies.map(proxyCells)])}${lines(rejections)}`;
}

const objectTitles = ['KIND', 'OBJECT', 'ACCEPTED', 'RESOLVEDREFS', 'PROGRAMMED', 'ADDRESS'];
const proxyTitles = ['PROXY', 'IDENTITY', 'BUILD', 'OPERATOR', 'VERSION', 'REQUESTS/MIN', 'STATE'];

function objectCells({ kind, namespace, name, conditions, addresses, outdated }: ObjectRow): string[] {
  const texts = ['Accepted', 'ResolvedRefs', 'Programmed'].map((type) => {
    // No proxy runs these kinds.
    const shown = ['ServiceRegistry', 'AutoCertManager'].includes(kind) && type === 'Programmed' ? 'Ready' : type;
    const condition = conditions.find((each) => each.type === shown);
    if (condition === undefined) return '-';
    const isPlain = condition.status === 'True' && !intendedReasons.has(condition.reason);
    const said = isPlain ? 'True' : `${condition.status} ${condition.reason}`;
    return outdated ? `${said} (outdated)` : said;
  });
  return [kind, namespace === '' ? name : `${namespace}/${name}`, ...texts, addresses.join(',') || '-'];
}

function proxyCells({ proxy, identity, build, operator, version, state, requests, rejected }: ProxyRow): string[] {
  const load = requests === null ? '-' : String(Object.values(requests).reduce((sum, count) => sum + count, 0));
  const said = rejected.length === 0 ? state : `${state}, rejects ${rejected.length}`;
  return [proxy, identity, build || '-', operator, version.slice(0, 12) || '-', load, said];
}

/** Unhealthy conditions, and findings that those conditions do not mention. */
function furtherLines({ kind, namespace, name, conditions, findings, outdated, notOurs }: ObjectRow): string[] {
  const title = `${kind} ${namespace === '' ? name : `${namespace}/${name}`}`;
  // `Ready` of a function repeats the message of the condition that it summarises.
  const first = conditions.filter(({ message }, at) => conditions.findIndex((one) => one.message === message) === at);
  const texts = first.filter(({ message }) => message !== '').map(({ type, message }) => `${type}: ${message}`);
  const more = findings
    .filter((finding) => !asksForNothing(finding))
    .map(
      ({ severity, path, message, code }) => [severity, path === '' ? message : `${path}: ${message}`, code] as const,
    )
    .filter(([, text]) => !conditions.some(({ message }) => message.startsWith(text)))
    .map(([severity, text, code]) => `${severity}: ${text} [${code}]`);
  const late = outdated ? ['no operator has processed this generation yet'] : [];
  const left = notOurs === null ? [] : [`not served here: ${notOurs}`];
  return [...left, ...late, ...texts, ...more].map((text) => `${title}: ${text}`);
}
